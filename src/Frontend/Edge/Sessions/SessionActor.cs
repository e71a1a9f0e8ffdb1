using System.IO.Pipelines;
using System.Net.Security;
using Akka.Actor;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Fairness;
using MailCluster.Frontend.Edge.Diagnosis;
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
    private Transfer _transfer;
    private ReplyFlush _replies;
    private CommandTimer _timer;
    private SessionTurn _turn;
    private SessionTranscript? _transcript;

    /// <summary>The work that starts once all replies are sent: a delay, a TLS handshake or compression.</summary>
    private Action? _whenFlushed;

    /// <summary>Cancels a running handshake, or the optional waits of a commit.</summary>
    private CancellationTokenSource? _stopWaiting;

    /// <summary>Sends <see cref="Signal.Gone"/> if the client disconnects during a delay.</summary>
    private CancellationTokenRegistration _gone;

    /// <summary>Why the session is ending. It closes once its last replies are sent.</summary>
    private ConnectionEndReason? _ended;

    /// <summary>How often input was taken since the actor's present message began.</summary>
    private int _readsOfMessage;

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

    public SessionTranscript? Transcript
    {
        get
        {
            // A protocol log can be turned on or off at any time.
            _transcript = SessionTranscript.For(_connection, _services.Diagnosis, _transcript);
            return _transcript;
        }
    }

    private CommandRecorder Recorder => _services.Diagnosis.Commands;

    /// <summary>Commands that are answered from memory cost less than a turn, unless they keep coming.</summary>
    private bool NeedsTurn => _timer.HasWaits || _readsOfMessage > 1 || _timer.Turn is { IsThrottled: true };

    /// <summary>The actor runs on the thread of its sender, which may be working for another command.</summary>
    protected override void OnReceive(object message)
    {
        var outer = CommandWaits.Current;
        var outerPayer = WorkMeter.SetSession(_timer.Turn);
        _readsOfMessage = 0;
        _timer.Resume();
        try
        {
            Handle(message);
            if (_awaited.Now != Waiting.ForAnswer && _connection is not null)
            {
                _timer.WaitForClient(Recorder);
                _turn.Release(_connection, _timer.Turn);
            }
        }
        finally
        {
            CommandWaits.Current = outer;
            _ = WorkMeter.SetSession(outerPayer);
        }
    }

    private void SetPayer(WorkTurn? turn)
    {
        if (turn != _timer.Turn)
        {
            _timer.Turn = turn;
            _ = WorkMeter.SetSession(turn);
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
                    HandleWhileConnected(message);
                    break;
                case SessionPhase.Serving:
                    HandleWhileServing(message);
                    break;
                case SessionPhase.Passing:
                    HandleWhilePassing(message, _passed!.Value.Session);
                    break;
                case SessionPhase.Closed:
                    return;
            }

            WorkUntilWaiting();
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
        _timer.Abandon(Recorder);
        _stopWaiting?.Dispose();
        _gone.Unregister();
        if (_connection is not null)
        {
            var reason = _ended ?? _connection.Expired ?? ConnectionEndReason.ServerFault;
            _ = EndConnectionAsync(reason);
        }
    }

    private void Begin(Serve serve)
    {
        _connection = serve.Connection;
        _binding = serve.Binding;
        _connection.BelongTo(Self);
        _services.Diagnosis.Scheduler.NoteNewClient();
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

    /// <summary>Handles a message while commands are being served.</summary>
    private void HandleWhileServing(object message)
    {
        switch (message)
        {
            case Signal signal when signal == Signal.Readable:
                HandleRead(_awaited.TakeInput());
                break;
            case Signal signal when signal == Signal.Wakeup && _awaited.Now == Waiting.ForInput:
                SetPayer(null);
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
                HandleWhileConnected(message);
                break;
        }
    }

    /// <summary>Handles the messages that can arrive both during a handshake and while serving.</summary>
    private void HandleWhileConnected(object message)
    {
        switch (message)
        {
            case Signal signal when signal == Signal.Answered:
                _awaited.Resume();
                break;
            case Signal signal when signal == Signal.Clock:
                HandleDueTimer();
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
        _timer = new(new(_connection, _driver) { IsDraining = _isDraining });
        if (_isDraining)
        {
            _driver.Drain();
        }

        _driver.Start(_connection.Slot, _services.Time.GetUtcNow());
    }

    /// <summary>The main loop. Each pass closes, continues a transfer, runs an effect or reads input.</summary>
    private void WorkUntilWaiting()
    {
        while (_awaited.Now == Waiting.ForNothing)
        {
            if (_ended is { } reason)
            {
                FlushAndClose(reason);
            }
            else if (NeedsTurn && _timer.Turn is { } turn && !_turn.TryContinue(_connection))
            {
                WaitForTurn(turn);
            }
            else if (_whenFlushed is { } then)
            {
                FlushAndContinue(then);
            }
            else if (_transfer.Outgoing is { } octets)
            {
                SendMore(octets);
            }
            else if (_transfer.Incoming is not null)
            {
                Read();
                _replies.FlushWhileReading(_connection, _awaited);
            }
            else
            {
                RunEffectOrRead();
            }
        }
    }

    private void WaitForTurn(WorkTurn turn)
    {
        _connection.PostponeTimeouts(turn.Pause);
        _timer.CountWaits(Recorder);
        _awaited.For(Waiting.ForAnswer, new ValueTask(turn.WaitAsync()), static () => { });
    }

    private void FlushAndClose(ConnectionEndReason reason)
    {
        if (_replies.TryFlushLast(_connection, _awaited, this))
        {
            Close(reason);
        }
    }

    private void FlushAndContinue(Action then)
    {
        if (Flush())
        {
            _whenFlushed = null;
            then();
        }
    }

    /// <summary>Starts the driver's next effect. If none is left, it sends the replies and reads more input.</summary>
    private void RunEffectOrRead()
    {
        var hasStartedEffect = _driver!.CarryOut();
        if (hasStartedEffect)
        {
            return;
        }

        _timer.EndIfAnswered(Recorder);
        if (Flush())
        {
            Read();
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
            HandleRead(read);
        }
    }

    /// <summary>Handles the result of a read: command lines, raw data, or a cancellation.</summary>
    private void HandleRead(in ReadResult read)
    {
        if (read.IsCanceled && LastLineDue() is { } why)
        {
            _connection.Input.AdvanceTo(read.Buffer.Start);
            SendLastLine(why);
            return;
        }

        if (!read.Buffer.IsEmpty)
        {
            _readsOfMessage++;
            SetPayer(_turn.FindPayer(_connection, _timer.Source, _services.Diagnosis.Scheduler));
        }

        var isCommand = _transfer.Incoming is null && !read.Buffer.IsEmpty;
        var mustCheckLogin = _services.Login.Watch.IsCheckDue(_connection.Login, isCommand);
        if (mustCheckLogin && !CheckLogin(read, isCommand))
        {
            return;
        }

        // A login to another user's mailbox needs a new check of its rights before the next command.
        _connection.Login?.IsAccessFresh = false;
        if (_transfer.Incoming is { } octets)
        {
            TakeOctets(octets, read);
        }
        else
        {
            TakeLines(read);
        }
    }

    private void TakeLines(in ReadResult read)
    {
        var unread = read.Buffer;
        var hasTakenAllLines = _lines.Take(ref unread, _driver!, this, Recorder);

        // Mark a partial line as examined, so that the next read waits. Unprocessed lines must be read again.
        var examined = hasTakenAllLines ? unread.End : unread.Start;
        _connection.Input.AdvanceTo(unread.Start, examined);
        if (hasTakenAllLines && read.IsCompleted)
        {
            End(ConnectionEndReason.ClientClosed);
        }
    }

    private void TakeOctets(IIncoming octets, in ReadResult read)
    {
        var buffer = read.Buffer;
        var isWhole = octets.Take(buffer, out var taken);
        _connection.ReceivedData(taken);
        _connection.Input.AdvanceTo(buffer.GetPosition(taken));
        var isCutShort = !isWhole && read.IsCompleted && taken == buffer.Length;
        if (isCutShort)
        {
            Close(ConnectionEndReason.ClientClosed);
        }
        else
        {
            StoreReceived(octets, isWhole);
        }
    }

    private void StoreReceived(IIncoming octets, bool isWhole)
    {
        var storing = octets.StoreAsync(isWhole);
        Action then = isWhole ? EndTransfer : static () => { };
        _awaited.For(Waiting.ForAnswer, storing, then);
    }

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
            _awaited.For(Waiting.ForAnswer, octets.ReadAsync(), EndIfSourceIsGone);
        }
    }

    /// <summary>Ends the session if the rest of the data that is being sent could not be read.</summary>
    private void EndIfSourceIsGone(bool wasRead)
    {
        if (!wasRead)
        {
            End(_connection.Expired ?? ConnectionEndReason.ClientClosed);
        }
    }

    private void EndTransfer()
    {
        Transcript?.EndTransfer(isIncoming: _transfer.Incoming is not null);
        _transfer.Complete();
    }

    /// <inheritdoc cref="ReplyFlush.TryFlush"/>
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

    public void Hold(TimeSpan interval, Action then) => _whenFlushed = () => BeginHold(interval, then);

    private void BeginHold(TimeSpan interval, Action then)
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
    }

    private void EndHold()
    {
        _gone.Unregister();
        _connection.EndHold();
    }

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
        _transfer.BeginReceiving(octets, then);
        if (octets.Take(default, out _))
        {
            // An empty transfer, such as BDAT 0 LAST, is already complete.
            StoreReceived(octets, isWhole: true);
        }
    }

    public void Send(IOutgoing octets, Action then)
    {
        // The driver has given a long reply to the transcript, like a short one.
        if (octets is not OctetsOut)
        {
            Transcript?.BeginTransfer();
        }

        _transfer.BeginSending(octets, then);
    }

    public void Wake() => _self.Tell(Signal.Wakeup, ActorRefs.NoSender);

    public void End(ConnectionEndReason reason) => _ended ??= reason;

    private void Handshake(Action then)
    {
        _phase = SessionPhase.Handshaking;
        var stopWaiting = new CancellationTokenSource();
        _stopWaiting = stopWaiting;
        if (_connection.Expired is not null)
        {
            stopWaiting.Cancel();
        }

        var handshake = _connection.HandshakeAsync(_services.Certificates, stopWaiting.Token);
        _awaited.For(Waiting.ForHandshake, handshake, tls => EndHandshake(tls, stopWaiting, then));
    }

    /// <param name="tls">Null if the handshake has failed.</param>
    private void EndHandshake(SslStream? tls, CancellationTokenSource stopWaiting, Action then)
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
    }

    /// <summary>Acts on the connection's timer that has expired, if there is one.</summary>
    private void HandleDueTimer()
    {
        switch (_connection.LookAtClocks(isClientSlow: _awaited.Now == Waiting.ForClient))
        {
            case DueNow.LastLine:
                Interrupt();
                break;
            case DueNow.Cut:
                _connection.Abort();
                break;
            case DueNow.HoldEnded when _awaited.Now == Waiting.ForTime:
                EndHold();
                _awaited.Resume();
                break;
            case DueNow.KeepAlive:
                _driver!.KeepAlive();
                break;
            case DueNow.ReleaseBuffers when _awaited.Now == Waiting.ForInput:
                _driver?.ReleaseIdleBuffers();
                _connection.ReleaseIdleBuffers();
                _connection.Input.CancelPendingRead();
                break;
            case DueNow.ReleaseBuffers:
                // The session is working, so the buffers are released after the next pause.
                _connection.SetHoldsSpareBuffers(isHolding: true);
                break;
        }
    }
}
