using MailCluster.Actors.Storage;
using MailCluster.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Admin.Operations;

/// <summary>
/// Answers one kind of question from this node's memory. Register it as a keyed singleton whose key is the kind. It is
/// created for the first such question.
/// </summary>
internal interface INodeAnswerer
{
    /// <summary>Runs on the thread pool. The answer must have a bounded size and no NUL character.</summary>
    string Answer(string argument);
}

/// <param name="Answers">The answer of each node that gave one, ordered by node name.</param>
/// <param name="Silent">The running nodes that did not answer in time.</param>
internal sealed record NodeAnswers(IReadOnlyList<(string Node, string Text)> Answers, IReadOnlyList<string> Silent);

/// <summary>
/// Asks every node about state that only its memory holds, such as open connections. The question travels through the
/// database (decision 51), and nothing is written or polled between questions. Every node sends a notification for
/// each question, so periodic work must use a <see cref="Storage.Postgres.Cluster.NodeReport"/> instead.
/// </summary>
internal sealed partial class NodeQuestions : IDisposable
{
    /// <summary>Further questions of other nodes get no answer while this many are being answered.</summary>
    private const int AnsweringMax = 64;

    /// <summary>A running node answers within milliseconds. This allows for one that is overloaded.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly string _node;
    private readonly IServiceProvider _services;
    private readonly ClusterNode? _cluster;
    private readonly ILogger _log;
    private int _answering;

    public NodeQuestions(string node, IServiceProvider services)
    {
        _node = node;
        _services = services;
        _log = services.GetRequiredService<ILogger<NodeQuestions>>();
        _cluster = services.GetService<ClusterNode>();
        _cluster?.Mail.Questions.Asked += OnAsked;
    }

    /// <param name="kind">The key of an <see cref="INodeAnswerer"/>, without spaces.</param>
    /// <param name="argument">At most 4,000 bytes.</param>
    /// <exception cref="StoreUnavailableException">The other nodes cannot be asked.</exception>
    public async Task<NodeAnswers> AskAsync(string kind, string argument, CancellationToken cancellationToken)
    {
        var answerer = _services.GetRequiredKeyedService<INodeAnswerer>(kind);
        List<(string Node, string Text)> answers =
            [(_node, await Task.Run(() => answerer.Answer(argument), cancellationToken))];
        var others = await ListOtherNodesAsync(cancellationToken);
        if (others.Length > 0)
        {
            answers.AddRange(
                await _cluster!.Mail.Questions.AskAsync($"{kind} {argument}", others, Timeout, cancellationToken));
        }

        return new(
            [.. answers.OrderBy(static answer => answer.Node, StringComparer.Ordinal)],
            [.. others.Except(answers.Select(static answer => answer.Node)).Order(StringComparer.Ordinal)]);
    }

    private async Task<string[]> ListOtherNodesAsync(CancellationToken cancellationToken)
    {
        if (_cluster is null)
        {
            return [];
        }

        var table = await _cluster.ReadTableAsync(cancellationToken);
        var others = table.Nodes.Where(node => node.State != NodeState.Down && node.Name != _node);
        return [.. others.Select(static node => node.Name)];
    }

    public void Dispose() => _cluster?.Mail.Questions.Asked -= OnAsked;

    private void OnAsked(string id, string question)
    {
        if (Interlocked.Increment(ref _answering) > AnsweringMax)
        {
            Interlocked.Decrement(ref _answering);
            return;
        }

        _ = Task.Run(() => AnswerAsync(id, question));
    }

    private async Task AnswerAsync(string id, string question)
    {
        try
        {
            // A newer node may ask a kind of question that this version does not know.
            if (question.Split(' ', 2) is [var kind, var argument]
                && _services.GetKeyedService<INodeAnswerer>(kind) is { } answerer)
            {
                await _cluster!.Mail.Questions.AnswerAsync(id, _node, answerer.Answer(argument));
            }
        }
        catch (Exception failure) when (failure is StoreUnavailableException or ObjectDisposedException)
        {
            // The asking node reports that this one did not answer.
        }
        catch (Exception failure)
        {
            AnswerFailed(_log, failure);
        }
        finally
        {
            Interlocked.Decrement(ref _answering);
        }
    }

    [LoggerMessage(4310, LogLevel.Error, "Could not answer the question of another node.")]
    private static partial void AnswerFailed(ILogger log, Exception failure);
}
