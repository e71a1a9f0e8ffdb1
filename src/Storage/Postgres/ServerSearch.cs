using System.Collections.Immutable;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Finds the writable server among those in the connection string. All connections use the result until that server
/// stops responding. The servers are probed in parallel, so that one that is powered off, and therefore sends no
/// refusal, causes no delay.
/// </summary>
/// <param name="servers">The server names, for messages.</param>
/// <param name="connect">Creates a data source for the server with the given index.</param>
internal sealed class ServerSearch(
    ImmutableArray<string> servers, DatabaseLogin login, Func<int, NpgsqlDataSource> connect)
{
    /// <summary>The time limit of one search. The next search starts on demand.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(4);

    /// <summary>The delay before a read-only server is probed again, as it may have been promoted.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private Task<Finding> _search = Task.FromResult(new Finding(0, ""));
    private int _current;

    /// <summary>The index of the server that was last found writable. Initially the first server.</summary>
    public int Current => Volatile.Read(ref _current);

    /// <summary>Starts a search, or joins the one that is running.</summary>
    public Task<Finding> FindAsync()
    {
        lock (_gate)
        {
            if (_search.IsCompleted)
            {
                _search = Task.Run(SearchAsync);
            }

            return _search;
        }
    }

    private async Task<Finding> SearchAsync()
    {
        // Not disposed, because probes that are still running use it after the search has ended.
        var stop = new CancellationTokenSource(s_timeout);
        var answers = new string?[servers.Length];
        var asked = servers.Select((_, server) => AskAsync(server, answers, stop)).ToList();
        while (asked.Count > 0)
        {
            var answer = await Task.WhenAny(asked).ConfigureAwait(false);
            if (await answer.ConfigureAwait(false) is { } found)
            {
                await stop.CancelAsync().ConfigureAwait(false);
                Volatile.Write(ref _current, found);
                return new(found, "");
            }

            _ = asked.Remove(answer);
        }

        return new(null, string.Join("; ", servers.Select((name, server) => $"{name}: {answers[server]}")));
    }

    /// <summary>Probes one server until it is writable. Returns null if the search ends first.</summary>
    private async Task<int?> AskAsync(int server, string?[] answers, CancellationTokenSource stop)
    {
        await using var source = connect(server);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await using var connection = await login.OpenAsync(source, stop.Token).ConfigureAwait(false);
                return server;
            }
            catch (Exception thrown)
            {
                // Any error means that this server cannot be used.
                answers[server] = stop.IsCancellationRequested ? answers[server] ?? "no answer"
                    : PostgresErrors.Text(thrown);
            }

            if (answers.All(static answer => answer is not null))
            {
                // Every server has failed. The caller decides whether to search again.
                await stop.CancelAsync().ConfigureAwait(false);
            }

            await Task.Delay(s_pause, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return null;
    }

    /// <param name="Server">The index of the writable server, or null if there is none.</param>
    /// <param name="Answers">The error from each server, if none is writable.</param>
    public readonly record struct Finding(int? Server, string Answers);
}
