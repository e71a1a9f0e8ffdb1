using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Notices;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Receives notices of change through LISTEN on a dedicated connection. After a reconnect, notifications may
/// have been missed, so all caches are invalidated. The connection also serves as a health check between commits.
/// </summary>
internal sealed class ChangeFeed : IAsyncDisposable
{
    private const string QuestionsChannel = "mailcluster_questions";
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SearchAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeProvider s_time = TimeProvider.System;

    private DatabaseSource _source;
    private readonly string _self;
    private readonly Availability _availability;
    private readonly PostgresStoreOptions _options;
    private readonly Func<NpgsqlConnection, CancellationToken, Task> _beat;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _listening = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _loop = Task.CompletedTask;
    private NpgsqlConnection? _connection;
    private bool _hasListened;
    private long _beatStarted;

    /// <summary>The sender in this node's notices. The node has raised those with this name itself.</summary>
    private volatile string _sender;
    private int _unknownOutcomes;

    /// <param name="self">Identifies this run of this node, so that its own notifications can be ignored.</param>
    /// <param name="beat">A periodic check that runs about once a second on this connection.</param>
    public ChangeFeed(
        DatabaseSource source, string self, Availability availability, PostgresStoreOptions options,
        Func<NpgsqlConnection, CancellationToken, Task> beat, ILogger log)
    {
        _source = source;
        _sender = _self = self;
        _availability = availability;
        _options = options;
        _beat = beat;
        _log = log;
    }

    public event Action<ImmutableArray<Notice>>? Noticed;

    /// <summary>Raised with the text that another node passed to <see cref="SendQuestionAsync"/>.</summary>
    public event Action<string>? QuestionNotified;

    /// <summary>Completes after the first health check, once LISTEN is active and no change can be missed.</summary>
    public Task StartAsync()
    {
        _loop = Task.Run(RunAsync);
        return _listening.Task.WaitAsync(_options.Silence * 4);
    }

    /// <summary>Uses the given source from the next reconnect on.</summary>
    public void Take(DatabaseSource source) => Volatile.Write(ref _source, source);

    /// <summary>Notifies the other nodes. Call it inside the transaction that makes the change.</summary>
    public ValueTask<int> NotifyAsync(ISqlSession session, ImmutableArray<Notice> notices) =>
        NoticeChannel.SendAsync(session, _sender, notices);

    public ValueTask<int> SendQuestionAsync(
        NpgsqlConnection connection, string text, CancellationToken cancellationToken) =>
        Sql.RunAsync(connection, "SELECT pg_notify($1, $2)", cancellationToken, QuestionsChannel, $"{_self} {text}");

    /// <summary>Notifies this node, after the commit.</summary>
    public void Raise(ImmutableArray<Notice> notices)
    {
        if (!notices.IsEmpty)
        {
            Raise(() => Noticed?.Invoke(notices));
        }
    }

    /// <summary>
    /// Notifies this node after a change whose commit got no answer. If that commit is still to come, its notices will
    /// look like those of another node.
    /// </summary>
    public void RaiseUnknown()
    {
        _sender = FormattableString.Invariant($"{_self}/{Interlocked.Increment(ref _unknownOutcomes)}");
        Raise([Notice.Everything]);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        var pause = PauseMin;
        var wasListening = false;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                _connection = await ConnectAsync(isRenewal: false).ConfigureAwait(false);
                await BeatAsync(_connection).ConfigureAwait(false);
                pause = PauseMin;
                Listening();
                wasListening = true;
                await ListenAsync().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception thrown) when (
                PostgresErrors.IsOfDatabase(thrown) || thrown is OperationCanceledException)
            {
                // A single broken connection is retried first. A query timeout marks the database unavailable at once.
                if (wasListening && !IsQueryTimeout(thrown))
                {
                    wasListening = false;
                    continue;
                }

                _availability.IsUnreachable = true;
                _availability.Fails(this, PostgresErrors.Text(thrown), isUnavailable: true);
                wasListening = false;
                await PauseAsync(pause).ConfigureAwait(false);
                pause = TimeSpan.FromTicks(Math.Min(pause.Ticks * 2, _options.ProbeInterval.Ticks));
            }
            finally
            {
                await CloseAsync(_connection).ConfigureAwait(false);
            }
        }
    }

    private static ValueTask CloseAsync(NpgsqlConnection? connection) =>
        connection?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Returns a connection that listens.</summary>
    /// <param name="isRenewal">If true, the attempt is short: nobody reads the old connection meanwhile.</param>
    private async Task<NpgsqlConnection> ConnectAsync(bool isRenewal)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        timeout.CancelAfter(isRenewal ? ConnectionAges.PromptLogin : _options.Silence * 2);
        var source = Volatile.Read(ref _source);
        var opening = isRenewal ? source.OpenNewAsync(timeout.Token) : source.OpenAsync(timeout.Token);
        var connection = await opening.ConfigureAwait(false);
        try
        {
            connection.Notification += (_, notification) => OnNotification(notification.Channel, notification.Payload);
            _ = await Sql.RunAsync(
                connection, $"{NoticeChannel.Listen}; LISTEN {QuestionsChannel}",
                _stop.Token).ConfigureAwait(false);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task ListenAsync()
    {
        var opened = ConnectionAges.Now;
        var tried = opened;
        while (true)
        {
            await ListenOnceAsync(_connection!).ConfigureAwait(false);
            if (_source.Ages.IsTooOld(opened) && _source.Ages.LastExpiry > tried)
            {
                tried = ConnectionAges.Now;
                if (await TryRenewAsync().ConfigureAwait(false))
                {
                    opened = tried;
                }
            }
        }
    }

    /// <summary>
    /// Replaces the connection. Both listen for a moment, so no notification is missed and the caches stay valid.
    /// </summary>
    private async Task<bool> TryRenewAsync()
    {
        var connecting = ConnectAsync(isRenewal: true);
        await ((Task)connecting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (connecting.IsCompletedSuccessfully)
        {
            await using var old = _connection!;
            _connection = await connecting.ConfigureAwait(false);
            await ListenOnceAsync(old).ConfigureAwait(false);
        }

        return connecting.IsCompletedSuccessfully;
    }

    private async Task ListenOnceAsync(NpgsqlConnection connection)
    {
        // If a notification arrives just as a wait expires, Npgsql's timer can still fire, and ends the next read.
        // That is harmless for another wait, but would break a query and its connection.
        var since = s_time.GetTimestamp();
        if (await connection.WaitAsync(Heartbeat, _stop.Token).ConfigureAwait(false)
            && s_time.GetElapsedTime(since) > Heartbeat * 0.95)
        {
            _ = await connection.WaitAsync(Heartbeat, _stop.Token).ConfigureAwait(false);
        }

        await BeatAsync(connection).ConfigureAwait(false);
        _availability.Works(this);
    }

    /// <summary>
    /// Runs the health check. While it is late, the server is either slow or gone, and only a new primary tells which.
    /// </summary>
    private async Task BeatAsync(NpgsqlConnection connection)
    {
        _beatStarted = s_time.GetTimestamp();
        var beat = _beat(connection, _stop.Token);
        while (!beat.IsCompleted)
        {
            await beat.WaitAsync(SearchAfter, s_time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!beat.IsCompleted)
            {
                _ = _source.SearchAsync();
            }
        }

        await beat.ConfigureAwait(false);
    }

    /// <summary>True if the query has used up its time. A much earlier timeout is that of the wait before it.</summary>
    private bool IsQueryTimeout(Exception thrown) => thrown is NpgsqlException { InnerException: TimeoutException }
        && s_time.GetElapsedTime(_beatStarted) > _options.Silence / 2;

    private void Listening()
    {
        _availability.IsUnreachable = false;
        _availability.Works(this);
        _ = _listening.TrySetResult();
        if (_hasListened)
        {
            Raise([Notice.Everything]);
        }

        _hasListened = true;
    }

    private async Task PauseAsync(TimeSpan pause)
    {
        try
        {
            await Task.Delay(pause, _stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The store is closing.
        }
    }

    private void OnNotification(string channel, string payload)
    {
        if (channel != QuestionsChannel)
        {
            Raise(NoticeChannel.Read(payload, _sender));
        }
        else if (payload.Split(' ', 2) is [var sender, var text] && sender != _self)
        {
            Raise(() => QuestionNotified?.Invoke(text));
        }
    }

    private void Raise(Action raise)
    {
        try
        {
            raise();
        }
        catch (Exception thrown)
        {
            // A bug in one event handler must not stop the change feed.
            PostgresLog.ListenerThrew(_log, thrown);
        }
    }
}
