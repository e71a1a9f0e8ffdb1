using MailCluster.Frontend.Edge.Doors;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The phase in which a <see cref="PassedSession"/> has the pipes, and is only told when to end.</summary>
internal sealed partial class SessionActor
{
    private (PassedSession Session, Task Running)? _passed;

    public void Pass(Func<Passage> takePassage) => _whenFlushed = () =>
    {
        _timer.End(Recorder);

        // This reads the throttle, and finds a change that came before the session had its login.
        Ask(_services.Login.Watch.CheckAsync(_connection.Login!, _connection.LoginAddress), end =>
        {
            if ((end ?? _connection.Expired) is { } reason)
            {
                Close(reason);
            }
            else
            {
                BeginPassing(takePassage());
            }
        });
    };

    private void BeginPassing(Passage passage)
    {
        _phase = SessionPhase.Passing;
        Transcript?.Note("the session is passed on to the old server, and is not logged further");
        var session = new PassedSession(_connection, passage, _services);
        var running = session.RunAsync();
        _passed = (session, running);
        _awaited.For(Waiting.ForAnswer, new ValueTask<ConnectionEndReason>(running), Close);
    }

    private void HandleWhilePassing(object message, PassedSession session)
    {
        var isIdle = session.IsBetweenCommands && _connection.IdleMilliseconds >= IdleGraceMilliseconds;
        switch (message)
        {
            case Signal signal when signal == Signal.Answered:
                _awaited.Resume();
                break;
            case Signal signal when signal == Signal.Clock:
                if (_connection.LookAtClocks(session.IsClientSlow) == DueNow.LastLine)
                {
                    session.End(_connection.Expired!.Value, TimeSpan.Zero);
                }

                break;
            case Signal signal when signal == Signal.Drain && isIdle && !_driver!.IsBusy:
                session.End(ConnectionEndReason.Draining, PassedSession.Patience);
                break;
            case Signal signal when signal == Signal.Dismiss && isIdle:
                session.End(ConnectionEndReason.Rebalanced, PassedSession.Patience);
                break;
            case SessionEnd { Reason: var reason }:
                session.End(reason, reason switch
                {
                    ConnectionEndReason.LoginRevoked => PassedSession.Patience,
                    ConnectionEndReason.Draining => PassedSession.DrainPatience,
                    _ => TimeSpan.Zero,
                });
                break;
        }
    }

    /// <summary>The connection's pipes must not be completed while the copying still uses them.</summary>
    private async Task EndConnectionAsync(ConnectionEndReason reason)
    {
        if (_passed is var (session, running))
        {
            session.End(reason, TimeSpan.Zero);
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _connections.EndAsync(_connection, _binding.Edge, reason, _driver).ConfigureAwait(false);
    }
}
