using System.IO.Pipelines;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The ways in which the server ends a session: a timeout, a drain, a disabled account, a defect.</summary>
internal sealed partial class SessionActor
{
    /// <summary>Checks the logged-in user before more input is taken.</summary>
    /// <returns>False: the input has to wait for the check, or the session is ending.</returns>
    private bool CheckLogin(in ReadResult read)
    {
        var isAllowed = false;
        Ask(_services.LoginWatch.CheckAsync(_connection.Login!), isActive =>
        {
            isAllowed = isActive;
            if (!isActive)
            {
                _connection.Expire(ConnectionEndReason.AccountDisabled);
            }
        });

        // An answer from the cache has come by now.
        if (!isAllowed)
        {
            _connection.Input.AdvanceTo(read.Buffer.Start);
        }

        return isAllowed;
    }

    /// <summary>The connection's time is over: stops waiting, so that the last line can be said.</summary>
    private void Interrupt()
    {
        _hurry?.Cancel();
        switch (_awaited.Now)
        {
            case Waiting.ForInput:
                _connection.Input.CancelPendingRead();
                break;
            case Waiting.ForClient:
                _connection.Output.CancelPendingFlush();
                break;
            case Waiting.ForTime:
                _gone.Unregister();
                _connection.EndHold();
                _awaited.Forget();
                SayLastLine(_connection.Expired!.Value);
                break;
        }
    }

    private void Drain()
    {
        if (!_isDraining)
        {
            _isDraining = true;
            _driver?.Drain();
            if (_awaited.Now == Waiting.ForAnswer)
            {
                _hurry?.Cancel();
            }
        }

        if (_awaited.Now == Waiting.ForInput && LastLineDue() is not null)
        {
            _connection.Input.CancelPendingRead();
        }
    }

    /// <summary>Null: the client may go on.</summary>
    private ConnectionEndReason? LastLineDue() =>
        _connection.Expired is { } why ? why
        : _isDraining && !_driver!.IsBusy && _connection.IdleMilliseconds >= DrainGraceMilliseconds
            ? ConnectionEndReason.Draining : null;

    private void SayLastLine(ConnectionEndReason why)
    {
        (_whenFlushed, _incoming, _whenTransferred) = (null, null, null);
        _driver!.TimedOut(why);
        while (_ended is null && _driver.CarryOut())
        {
        }

        End(why);
    }

    /// <summary>A defect of ours: a temporary failure for this client, nothing for the others.</summary>
    private void SayFault()
    {
        try
        {
            _connection.EndCommit();
            if (_driver is not null && _ended is null && _outgoing is null && _awaited.Now == Waiting.ForNothing)
            {
                SayLastLine(ConnectionEndReason.ServerFault);
                GoOn();
                return;
            }
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or OperationCanceledException)
        {
            // Nobody is there to hear it.
        }

        Close(ConnectionEndReason.ServerFault);
    }

    public void Close(ConnectionEndReason reason)
    {
        _ended ??= reason;
        _awaited.End();
        _phase = SessionPhase.Closed;
        Context.Stop(Self);
    }
}
