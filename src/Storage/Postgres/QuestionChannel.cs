using System.Collections.Concurrent;
using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Carries a question from one node to all others, and their answers back. The question is a notification. An answer
/// may exceed the 8,000 bytes of a notification, so it is a row of node_answer, followed by a notification.
/// </summary>
internal sealed class QuestionChannel
{
    private const string Question = "?";
    private const string Answer = "!";
    private const int RecentMax = 64;

    // This also deletes late answers, and those for a node that died while it waited.
    private const string Forget =
        "DELETE FROM node_answer WHERE question = $1 OR written < now() - interval '1 minute'";

    private readonly ConcurrentDictionary<string, OpenQuestion> _open = [];
    private readonly Queue<string> _recent = [];
    private readonly ReadPool _pool;
    private readonly ChangeFeed _feed;

    public QuestionChannel(ReadPool pool, ChangeFeed feed)
    {
        (_pool, _feed) = (pool, feed);
        feed.QuestionNotified += Receive;
    }

    /// <summary>Raised with the id and the text of another node's question. A handler must not block.</summary>
    public event Action<string, string>? Asked;

    /// <summary>
    /// Returns the answers by node name, as soon as the given nodes have answered or the time is over.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The database is unavailable.</exception>
    public async Task<ImmutableArray<(string Node, string Text)>> AskAsync(
        string text, IReadOnlyCollection<string> nodes, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var id = Guid.NewGuid().ToString("N");
        var open = _open[id] = new OpenQuestion([.. nodes]);
        try
        {
            _ = await _pool.WriteAsync(
                (connection, stop) => _feed.SendQuestionAsync(connection, $"{Question} {id} {text}", stop),
                cancellationToken).ConfigureAwait(false);
            await open.Answered.WaitAsync(timeout, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var rows = await _pool.WriteAsync(
                (connection, stop) => Sql.ListAsync(
                    connection, Forget + " RETURNING question, node, answer",
                    static row => (Id: row.GetString(0), Node: row.GetString(1), Text: row.GetString(2)), stop, id),
                cancellationToken).ConfigureAwait(false);
            return [.. rows.Where(row => row.Id == id).Select(static row => (row.Node, row.Text))];
        }
        finally
        {
            _ = _open.TryRemove(id, out _);
        }
    }

    /// <exception cref="StoreUnavailableException">The database is unavailable.</exception>
    public Task AnswerAsync(string id, string node, string text) => _pool.WriteAsync(
        async (connection, stop) =>
        {
            _ = await Sql.RunAsync(
                connection,
                "INSERT INTO node_answer (question, node, answer) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", stop, id,
                node, text).ConfigureAwait(false);
            return await _feed.SendQuestionAsync(connection, $"{Answer} {id} {node}", stop).ConfigureAwait(false);
        },
        CancellationToken.None);

    private void Receive(string payload)
    {
        switch (payload.Split(' ', 3))
        {
            case [Question, var id, var text] when IsNew(id):
                Asked?.Invoke(id, text);
                break;
            case [Answer, var id, var node] when _open.TryGetValue(id, out var open):
                open.Take(node);
                break;
        }
    }

    /// <summary>A question arrives twice while the change feed replaces its connection.</summary>
    private bool IsNew(string id)
    {
        if (_recent.Contains(id))
        {
            return false;
        }

        if (_recent.Count == RecentMax)
        {
            _ = _recent.Dequeue();
        }

        _recent.Enqueue(id);
        return true;
    }

    /// <summary>Only the change feed's loop calls <see cref="Take"/>, so the set needs no lock.</summary>
    private sealed class OpenQuestion(HashSet<string> waiting)
    {
        private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Answered => _answered.Task;

        public void Take(string node)
        {
            if (waiting.Remove(node) && waiting.Count == 0)
            {
                _answered.SetResult();
            }
        }
    }
}
