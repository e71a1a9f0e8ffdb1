using System.IO.Pipelines;
using Akka.Actor;
using MailCluster.Actors.Timing;
using MailCluster.Frontend.Edge.Insight;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Options;
using MailCluster.Intake;
using MailCluster.Messages;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// The actor that owns one connection. It reads lines, passes them to the protocol driver, and performs the I/O that
/// the driver requests. It waits for one thing at a time and is woken by a message, so it never locks or blocks.
/// Replies to pipelined commands are flushed together, or earlier if they fill the pipe. It stops reading while the
/// client does not read its replies.
/// </summary>
#pragma warning disable CA1001 // Akka calls PostStop, which disposes of the actor's resources.
internal sealed partial class SessionActor : UntypedActor, ISessionTurns
#pragma warning restore CA1001
{
    /// <summary>How long an idle client outside a transaction is left alone by a drain or by rebalancing.</summary>
    public const long IdleGraceMilliseconds = 3_000;

    private readonly EdgeServices _services;
    private readonly Connections _connections;
    private readonly Awaited _awaited;
    private readonly IActorRef _self;
    private ClientConnection _connection = null!; // The first message sets this and _binding.
    private MailBinding _binding = null!;
    private IProtocolDriver? _driver;
    private LineIntake _lines;
    private IIncoming? _incoming;
    private IOutgoing? _outgoing;
    private Action? _whenTransferred;
    private Action? _whenFlushed;
    private ReplyFlush _replies;
    private CommandTimer _timer;
    private SessionTranscript? _transcript;
    private CancellationTokenSource? _stopWaiting;
    private CancellationTokenRegistration _gone;
    private ConnectionEndReason? _ended;
    private SessionPhase _phase;
    private bool _isDraining;

    /// <summary>
    /// True after the first actor message. That message runs on the accepting thread, so it must not process input.
    /// </summary>
    private bool _isGreeted;

    public SessionActor(EdgeServices services, Connections connections)
    {
        _services = services;
        _connections = connections;
        _self = Self;
        _awaited = new(Self);
    }

    ClientConnection ISessionTurns.Connection => _connection;

    ref CommandTimer ISessionTurns.Timer => ref _timer;

    public SessionTranscript? Transcript =>
        _transcript = SessionTranscript.For(_connection, _services.Insight, _transcript);

    private CommandRecorder Recorder => _services.Insight.Commands;

    /// <summary>The actor runs on the thread of its sender, which may be working for another command.</summary>
    protected override void OnReceive(object message)
    {
        var outer = CommandWaits.Current;
        _timer.Resume();
        try
        {
            Handle(message);
            if (_awaited.Now != Waiting.ForAnswer)
            {
                _timer.WaitForClient(Recorder);
            }
        }
        finally
        {
            CommandWaits.Current = outer;
        }
    }

    /// <summary>Handles the message for the current phase, then keeps working until it has to wait.</summary>
    private void Handle(object message)
    {
        try
        {
            switch (_phase)
            {
                case SessionPhase.Unconnected when message is Serve serve:
                    Begin(serve);
                    break;
                case SessionPhase.Handshaking:
                    WhileConnected(message);
                    break;
                case SessionPhase.Serving:
                    Serving(message);
                    break;
                case SessionPhase.Closed:
                    return;
            }

            GoOn();
            _isGreeted = true;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client reset the connection, or we did because it did not read the reply to a timeout.
            Close(_connection.Expired ?? ConnectionEndReason.ClientClosed);
        }
        catch (Exception e)
        {
            EdgeLog.ConnectionFault(_services.Log, _binding.Edge.Name, e);
            HandleFault();
        }
    }

    /// <summary>Cleans up the session, whatever the reason for its end.</summary>
    protected override void PostStop()
    {
        _driver?.Abandon();
        _stopWaiting?.Dispose();
        _gone.Unregister();
        if (_connection is not null)
        {
            _ = _connections.EndAsync(
                _connection, _binding.Edge, _ended ?? _connection.Expired ?? ConnectionEndReason.ServerFault, _driver);
        }
    }

    private void Begin(Serve serve)
    {
        (_connection, _binding) = serve;
        _connection.BelongTo(Self);
        if (_binding.Edge.Tls == BindingTls.Implicit)
        {
            Handshake(Greet);
        }
        else
        {
            _phase = SessionPhase.Serving;
            Greet();
        }
    }

    private void Serving(object message)
    {
        switch (message)
        {
            case Signal signal when signal == Signal.Readable:
                Take(_awaited.TakeInput());
                break;
            case Signal signal when signal == Signal.Wakeup && _awaited.Now == Waiting.ForInput:
                _driver!.Woken();
                _connection.Input.CancelPendingRead();
                break;
            case Signal signal when signal == Signal.Gone && _awaited.Now == Waiting.ForTime:
                Close(ConnectionEndReason.ClientClosed);
                break;
            case Signal signal when signal == Signal.Dismiss && _awaited.Now == Waiting.ForInput && IsIdle:
                _connection.Expire(ConnectionEndReason.Rebalanced);
                Interrupt();
                break;
            default:
                WhileConnected(message);
                break;
        }
    }

    /// <summary>Handles the messages that can arrive both during a handshake and while serving.</summary>
    private void WhileConnected(object message)
    {
        switch (message)
        {
            case Signal signal when signal == Signal.Answered:
                _awaited.Resume();
                break;
            case Signal signal when signal == Signal.Clock:
                LookAtClocks();
                break;
            case Signal signal when signal == Signal.Wakeup:
                _driver?.Woken();
                break;
            case Signal signal when signal == Signal.Drain:
                Drain();
                break;
            case SessionEnd end:
                _connection.Expire(end.Reason);
                Interrupt();
                break;
        }
    }

    private void Greet()
    {
        _driver = _binding.Open(this, _services);
        if (_isDraining)
        {
            _driver.Drain();
        }

        _driver.Start(_connection.Slot, _services.Time.GetUtcNow());
    }

    /// <summary>Works until something has to be waited for.</summary>
    private void GoOn()
    {
        while (_awaited.Now == Waiting.ForNothing)
        {
            if (_ended is { } reason)
            {
                if (_replies.TryFlushLast(_connection, _awaited, this))
                {
                    Close(reason);
                }
            }
            else if (_whenFlushed is { } then)
            {
                if (Flush())
                {
                    _whenFlushed = null;
                    then();
                }
            }
            else if (_outgoing is { } octets)
            {
                SendMore(octets);
            }
            else if (_incoming is not null)
            {
                Read();
                _replies.FlushWhileReading(_connection, _awaited);
            }
            else if (!_driver!.CarryOut())
            {
                _timer.EndIfAnswered(Recorder, _driver, _connection);
                if (Flush())
                {
                    Read();
                }
            }
        }
    }

    private void Read()
    {
        if (_connection.Expired is { } why)
        {
            SendLastLine(why);
        }
        else if (_awaited.Read(_connection.Input, isLater: !_isGreeted, out var read))
        {
            Take(read);
        }
    }

    private void Take(in ReadResult read)
    {
        var buffer = read.Buffer;
        if (read.IsCanceled && LastLineDue() is { } why)
        {
            _connection.Input.AdvanceTo(buffer.Start);
            SendLastLine(why);
        }
        else if (_services.Login.Watch.IsCheckDue(_connection.Login, isCommand: _incoming is null && !buffer.IsEmpty)
            && !CheckLogin(read))
        {
            return;
        }
        else if (_incoming is { } octets)
        {
            _connection.Login?.IsAccessFresh = false;
            TakeOctets(octets, read);
        }
        else
        {
            _connection.Login?.IsAccessFresh = false;
            var isAll = _lines.Take(ref buffer, _driver!, this, Recorder);
            // Mark a partial line as examined, so that the next read waits. Unprocessed lines must be read again.
            _connection.Input.AdvanceTo(buffer.Start, isAll ? buffer.End : buffer.Start);
            if (isAll && read.IsCompleted)
            {
                End(ConnectionEndReason.ClientClosed);
            }
        }
    }

    private void TakeOctets(IIncoming octets, in ReadResult read)
    {
        var buffer = read.Buffer;
        var isWhole = octets.Take(buffer, out var taken);
        _connection.Received(taken);
        _connection.Input.AdvanceTo(buffer.GetPosition(taken));
        if (!isWhole && read.IsCompleted && taken == buffer.Length)
        {
            Close(ConnectionEndReason.ClientClosed);
        }
        else
        {
            Store(octets, isWhole);
        }
    }

    private void Store(IIncoming octets, bool isWhole) =>
        _awaited.For(Waiting.ForAnswer, octets.StoreAsync(isWhole), isWhole ? EndTransfer : static () => { });

    private void SendMore(IOutgoing octets)
    {
        if (_connection.Expired is { } why)
        {
            // An error reply cannot be sent in the middle of a message, so just close.
            Close(why);
        }
        else if (octets.Write(_connection.Output))
        {
            EndTransfer();
        }
        else if (_connection.Output.UnflushedBytes >= IOutgoing.UnflushedMax)
        {
            // A download that makes progress is not idle, even if no write has had to wait for the client yet.
            _connection.Sent();
            Flush();
        }
        else
        {
            _awaited.For(Waiting.ForAnswer, octets.ReadAsync(), isThere =>
            {
                if (!isThere)
                {
                    End(_connection.Expired ?? ConnectionEndReason.ClientClosed);
                }
            });
        }
    }

    private void EndTransfer()
    {
        Transcript?.EndTransfer(isIncoming: _incoming is not null);
        var then = _whenTransferred!;
        (_incoming, _outgoing, _whenTransferred) = (null, null, null);
        then();
    }

    private bool Flush() => _replies.TryFlush(_connection, _awaited, this);

    public void Ask<TAnswer>(ValueTask<TAnswer> question, Action<TAnswer> then) =>
        _awaited.For(Waiting.ForAnswer, question, then);

    public void AskForCommit<TAnswer>(Func<CancellationToken, ValueTask<TAnswer>> question, Action<TAnswer> then)
    {
        _stopWaiting ??= new();
        if (_isDraining || _connection.Expired is not null)
        {
            _stopWaiting.Cancel();
        }

        _connection.BeginCommit();
        _awaited.For(Waiting.ForAnswer, question(_stopWaiting.Token), answer =>
        {
            _connection.EndCommit();
            then(answer);
        });
    }

    public void Hold(TimeSpan interval, Action then) => _whenFlushed = () =>
    {
        if (_connection.Expired is { } why)
        {
            SendLastLine(why);
            return;
        }

        _awaited.ForTime(then);
        _connection.Hold(interval);
        _gone = _connection.Gone.UnsafeRegister(
            static session => ((IActorRef)session!).Tell(Signal.Gone, ActorRefs.NoSender), Self);
    };

    public void StartTls(Action then)
    {
        _connection.DropEarlyInput();
        _whenFlushed = () => Handshake(then);
    }

    public void Compress(Action then) => _whenFlushed = () =>
    {
        _connection.Compress();
        then();
    };

    public void Receive(IIncoming octets, Action then)
    {
        Transcript?.BeginTransfer();
        (_incoming, _whenTransferred) = (octets, then);
        if (octets.Take(default, out _))
        {
            // An empty transfer, such as BDAT 0 LAST, is already complete.
            Store(octets, isWhole: true);
        }
    }

    public void Send(IOutgoing octets, Action then)
    {
        // The driver has given a long reply to the transcript, like a short one.
        if (octets is not OctetsOut)
        {
            Transcript?.BeginTransfer();
        }

        _outgoing = octets;
        _whenTransferred = then;
    }

    public void Wake() => _self.Tell(Signal.Wakeup, ActorRefs.NoSender);

    public void End(ConnectionEndReason reason) => _ended ??= reason;

    private void Handshake(Action then)
    {
        _phase = SessionPhase.Handshaking;
        var stopWaiting = _stopWaiting = new();
        if (_connection.Expired is not null)
        {
            stopWaiting.Cancel();
        }

        _awaited.For(Waiting.ForHandshake, _connection.HandshakeAsync(_services.Certificates, stopWaiting.Token), tls =>
        {
            _phase = SessionPhase.Serving;
            stopWaiting.Dispose();
            _stopWaiting = null;
            _services.Metrics.Handshake(tls is not null);
            if (tls is null)
            {
                Close(_connection.Expired ?? ConnectionEndReason.TlsFailed);
                return;
            }

            _connection.Secure(tls);
            Transcript?.Note($"{_connection.Tls!.Protocol} is active");
            then();
        });
    }

    private void LookAtClocks()
    {
        switch (_connection.LookAtClocks(isClientSlow: _awaited.Now == Waiting.ForClient))
        {
            case DueNow.LastLine:
                Interrupt();
                break;
            case DueNow.Cut:
                _connection.Abort();
                break;
            case DueNow.Held when _awaited.Now == Waiting.ForTime:
                _gone.Unregister();
                _connection.EndHold();
                _awaited.Resume();
                break;
            case DueNow.KeepAlive:
                _driver!.KeepAlive();
                break;
            case DueNow.Rest when _awaited.Now == Waiting.ForInput:
                _driver?.ReleaseIdleBuffers();
                _connection.ReleaseIdleBuffers();
                _connection.Input.CancelPendingRead();
                break;
            case DueNow.Rest:
                _connection.WantRest(true);
                break;
        }
    }
}
