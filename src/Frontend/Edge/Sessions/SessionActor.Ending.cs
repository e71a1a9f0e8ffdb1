using System.IO.Pipelines;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The ways in which the server ends a session: a timeout, a drain, a disabled account or a bug.</summary>
internal sealed partial class SessionActor
{
    private bool IsIdle => !_driver!.IsBusy && _connection.IdleMilliseconds >= IdleGraceMilliseconds;

    /// <summary>Checks the logged-in user before more input is taken.</summary>
    /// <returns>False if the input has to wait for the check, or the session is ending.</returns>
    private bool CheckLogin(in ReadResult read, bool isCommand)
    {
        if (isCommand)
        {
            _timer.Prepare(Recorder);
        }

        var isAllowed = false;
        Ask(_services.Login.Watch.CheckAsync(_connection.Login!, _connection.LoginAddress), end =>
        {
            isAllowed = end is null;
            if (end is { } reason)
            {
                EndLogin(reason);
            }
        });

        // If the result was cached, the callback has already run.
        if (!isAllowed)
        {
            _connection.Input.AdvanceTo(read.Buffer.Start);
        }

        return isAllowed;
    }

    private void EndLogin(ConnectionEndReason reason)
    {
        _connection.Expire(reason);
        if (reason == ConnectionEndReason.AccessUnchecked)
        {
            // The store is unavailable, so the command that was not read counts as failed.
            _timer.FailUnread();
            _timer.End(Recorder);
        }
    }

    /// <summary>Cancels the current wait of an expired connection, so that the final reply can be sent.</summary>
    private void Interrupt()
    {
        _stopWaiting?.Cancel();
        switch (_awaited.Now)
        {
            case Waiting.ForInput:
                _connection.Input.CancelPendingRead();
                break;
            case Waiting.ForClient:
                _connection.Output.CancelPendingFlush();
                break;
            case Waiting.ForTime:
                EndHold();
                _awaited.Forget();
                SendLastLine(_connection.Expired!.Value);
                break;
        }
    }

    /// <summary>Lets an open transaction finish without optional waits, and disconnects an idle client.</summary>
    private void Drain()
    {
        if (!_isDraining)
        {
            _isDraining = true;
            _driver?.Drain();
            _timer.Source?.IsDraining = true;
            if (_awaited.Now == Waiting.ForAnswer)
            {
                _stopWaiting?.Cancel();
            }
        }

        if (_awaited.Now == Waiting.ForInput && LastLineDue() is not null)
        {
            _connection.Input.CancelPendingRead();
        }
    }

    /// <summary>Returns the reason to disconnect the client now, or null if it may continue.</summary>
    private ConnectionEndReason? LastLineDue()
    {
        if (_connection.Expired is { } why)
        {
            return why;
        }

        return _isDraining && IsIdle ? ConnectionEndReason.Draining : null;
    }

    /// <summary>Drops all pending work, writes the final reply, and ends the session.</summary>
    private void SendLastLine(ConnectionEndReason why)
    {
        EndCommand(why);
        _whenFlushed = null;
        _transfer.AbandonReceiving();
        _driver!.TimedOut(why);
        while (_ended is null && _driver.CarryOut())
        {
            // Each call runs one of the final effects.
        }

        End(why);
    }

    /// <summary>
    /// Handles an unexpected exception. This client gets a temporary failure; others are not affected.
    /// </summary>
    private void HandleFault()
    {
        try
        {
            _connection.EndCommit();
            var isBetweenReplies =
                _transfer.Outgoing is null && _awaited.Now == Waiting.ForNothing && _phase != SessionPhase.Passing;
            if (_driver is not null && _ended is null && isBetweenReplies)
            {
                SendLastLine(ConnectionEndReason.ServerFault);
                WorkUntilWaiting();
                return;
            }
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or OperationCanceledException)
        {
            // The client has disconnected.
        }

        Close(ConnectionEndReason.ServerFault);
    }

    /// <summary>Stops the actor without another reply. PostStop then closes the connection.</summary>
    public void Close(ConnectionEndReason reason)
    {
        _ended ??= reason;
        _awaited.End();
        _phase = SessionPhase.Closed;
        Context.Stop(Self);
        EndCommand(_ended.Value);
        Transcript?.Note($"ended: {_ended}");
    }

    /// <summary>Records the command that is running when the session ends, if there is one.</summary>
    private void EndCommand(ConnectionEndReason why)
    {
        if (why == ConnectionEndReason.ServerFault)
        {
            _timer.Replied(CommandResult.Failed);
        }
        else if (why == ConnectionEndReason.Draining)
        {
            _timer.Excuse();
        }

        _timer.End(Recorder);
    }
}
