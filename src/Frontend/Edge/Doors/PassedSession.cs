using System.Buffers;
using System.Net.Sockets;
using MailCluster.Actors.Fairness;
using MailCluster.Shared;
using MailCluster.Shared.Doors;

namespace MailCluster.Frontend.Edge.Doors;

/// <summary>
/// Copies the bytes of a session between a client and its old server. Each direction reads only after its last write
/// has been taken, and holds no buffer while it is idle (invariant I8).
/// </summary>
/// <remarks>
/// The bytes may be compressed, so commands cannot be told apart, and nothing is ever inserted. A command that has run
/// must not lose its reply. So to end a session, it stops the client's input after a reply, and waits for silence.
/// </remarks>
internal sealed class PassedSession(ClientConnection client, Passage passage, EdgeServices services) : IThrottled
{
    /// <summary>How long a session that must end may take to finish its last command.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>The same at the end of a drain, which waits five seconds for its last sessions.</summary>
    public static readonly TimeSpan DrainPatience = TimeSpan.FromSeconds(3);

    private const int BufferBytes = 32 * 1024;

    /// <summary>A server that has been silent for this long has answered the pipelined commands too.</summary>
    private const long QuietMilliseconds = 1000;

    private static readonly TimeSpan QuietStep = TimeSpan.FromMilliseconds(50);

    /// <summary>How long the server may take to close its side.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource<ConnectionEndReason> _end =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly Lock _gate = new();
    private long _deadline = long.MaxValue;
    private volatile bool _awaitsReply;
    private volatile bool _isWritingToClient;
    private volatile bool _isInputStopped;

    /// <summary>A session that must end is no longer slowed down.</summary>
    public Throttle? Throttle => _end.Task.IsCompleted ? null : client.Login?.Throttle;

    public bool IsClientSlow => _isWritingToClient;

    /// <summary>False while a command may be running, or a reply is being sent.</summary>
    public bool IsBetweenCommands => !_awaitsReply && !_isWritingToClient;

    /// <summary>POP3 deletes messages only at QUIT, so its commands go on while there is time.</summary>
    private bool IsPop3 => client.Binding.Edge.Protocol == DoorServer.Pop3;

    private bool IsOverdue => services.Time.GetTimestamp() >= Volatile.Read(ref _deadline);

    private bool IsQuiet => IsBetweenCommands
        && client.IdleMilliseconds >= (IsPop3 ? Sessions.SessionActor.IdleGraceMilliseconds : QuietMilliseconds);

    private bool TakesInput =>
        !_isInputStopped && (!_end.Task.IsCompleted || (!IsOverdue && (_awaitsReply || IsPop3)));

    /// <summary>Runs until the old server has closed its side, and then releases the passage.</summary>
    public async Task<ConnectionEndReason> RunAsync()
    {
        var protocol = client.Binding.Edge.Protocol;
        services.Doors.Metrics.Sessions(protocol, 1);
        try
        {
            var toClient = CopyToClientAsync();
            var toServer = CopyToServerAsync();
            await Task.WhenAny(toClient, _end.Task).ConfigureAwait(false);

            // If the server has closed first, that is its answer to LOGOUT or QUIT, or its own timeout.
            _ = _end.TrySetResult(ConnectionEndReason.Quit);
            while (!toClient.IsCompleted && !IsQuiet && !IsOverdue)
            {
                await toClient.WaitAsync(QuietStep, services.Time)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await CloseAsync(toClient, toServer).ConfigureAwait(false);
            return await _end.Task.ConfigureAwait(false);
        }
        finally
        {
            passage.Dispose();
            services.Doors.Metrics.Sessions(protocol, -1);
        }
    }

    /// <summary>Ends the session when it is quiet, or else after this time. It is safe on any thread.</summary>
    public void End(ConnectionEndReason reason, TimeSpan patience)
    {
        var time = services.Time;
        var deadline = time.GetTimestamp() + (long)(patience.TotalSeconds * time.TimestampFrequency);
        lock (_gate)
        {
            _deadline = Math.Min(_deadline, deadline);
        }

        _ = _end.TrySetResult(reason);
    }

    private static bool IsDisconnection(Exception e) =>
        e is IOException or SocketException or OperationCanceledException or ObjectDisposedException;

    private async Task CloseAsync(Task toClient, Task toServer)
    {
        _isInputStopped = true;
        client.Input.CancelPendingRead();
        if (toClient.IsCompleted)
        {
            passage.Connection.Abort();
        }

        using var timeout = new CancellationTokenSource(CloseTimeout, services.Time);
        using var cut = timeout.Token.Register(() =>
        {
            passage.Connection.Abort();
            client.Abort();
        });
        await toServer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!toClient.IsCompleted)
        {
            await passage.Connection.EndOutputAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(toClient, toServer).ConfigureAwait(false);
    }

    private PassedTraffic NewTraffic(bool isFromClient) => new(
        client, services.Diagnosis.Scheduler.NewTurn(client.LastUser!, this), isFromClient, services.Doors.Busy,
        services.Doors.Metrics);

    /// <summary>The input begins with the commands that the client has pipelined after its login.</summary>
    private async Task CopyToServerAsync()
    {
        var traffic = NewTraffic(isFromClient: true);
        Func<ReadOnlyMemory<byte>, ValueTask> write = WriteToServerAsync;
        try
        {
            var hasEnded = false;
            while (!hasEnded)
            {
                var read = await client.Input.ReadAsync().ConfigureAwait(false);
                if (!TakesInput)
                {
                    client.Input.AdvanceTo(read.Buffer.End);
                    return;
                }

                foreach (var segment in read.Buffer)
                {
                    if (!segment.IsEmpty)
                    {
                        var commands = _awaitsReply ? 0 : 1;
                        _awaitsReply = true;
                        client.Received(segment.Length);
                        await traffic.CopyAsync(segment, commands, write).ConfigureAwait(false);
                    }
                }

                client.Input.AdvanceTo(read.Buffer.End);
                hasEnded = read.IsCompleted;
            }

            // A script may close its side before it has read the last reply.
            End(ConnectionEndReason.ClientClosed, IsBetweenCommands ? TimeSpan.Zero : Patience);
        }
        catch (Exception e)
        {
            End(ConnectionEndReason.ClientClosed, TimeSpan.Zero);
            if (!IsDisconnection(e))
            {
                throw;
            }
        }
    }

    private ValueTask WriteToServerAsync(ReadOnlyMemory<byte> data) =>
        passage.Connection.WriteAsync(data, CancellationToken.None);

    /// <summary>If the client has gone, the server's data is discarded, because only its close ends its work.</summary>
    private async Task CopyToClientAsync()
    {
        var traffic = NewTraffic(isFromClient: false);
        Func<ReadOnlyMemory<byte>, ValueTask> write = WriteToClientAsync;
        var hasClient = true;
        try
        {
            var count = -1;
            while (count != 0)
            {
                _ = await passage.Connection.WaitForDataAsync().ConfigureAwait(false);
                var buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
                try
                {
                    count = await passage.Connection.ReadAsync(buffer).ConfigureAwait(false);
                    if (count > 0 && hasClient)
                    {
                        hasClient = await TrySendAsync(traffic, buffer.AsMemory(0, count), write).ConfigureAwait(false);
                    }
                }
                finally
                {
                    ArrayPool<byte>.Shared.Return(buffer);
                }
            }
        }
        catch (Exception e) when (IsDisconnection(e))
        {
            // The server has reset the connection, or has not closed it in time.
        }
    }

    private async ValueTask<bool> TrySendAsync(
        PassedTraffic traffic, ReadOnlyMemory<byte> data, Func<ReadOnlyMemory<byte>, ValueTask> write)
    {
        _isWritingToClient = true;
        _awaitsReply = false;
        try
        {
            client.Sending(data.Length);
            await traffic.CopyAsync(data, commands: 0, write).ConfigureAwait(false);
            client.Sent();
            return true;
        }
        catch (Exception e) when (IsDisconnection(e))
        {
            End(ConnectionEndReason.ClientClosed, TimeSpan.Zero);
            return false;
        }
        finally
        {
            _isWritingToClient = false;
        }
    }

    private async ValueTask WriteToClientAsync(ReadOnlyMemory<byte> data)
    {
        var flush = await client.Output.WriteAsync(data).ConfigureAwait(false);
        if (flush.IsCompleted || flush.IsCanceled)
        {
            throw new IOException("The client has closed the connection.");
        }
    }
}
