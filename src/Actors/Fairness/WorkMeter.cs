namespace MailCluster.Actors.Fairness;

/// <summary>
/// Charges the time of each thread to the user for whom it works (decision 104). The payer is the user of the current
/// command, or else of the session that is handling a message on this thread. Work that has neither is not charged.
/// </summary>
internal static class WorkMeter
{
    [ThreadStatic]
    private static WorkTurn? t_command;

    [ThreadStatic]
    private static WorkTurn? t_session;

    [ThreadStatic]
    private static WorkTurn? t_payer;

    [ThreadStatic]
    private static long t_chargedUntil;

    [ThreadStatic]
    private static long t_payingSince;

    /// <summary>Call it whenever another command, or none, becomes the current one of this thread.</summary>
    public static void SetCommand(WorkTurn? turn)
    {
        t_command = turn;
        SwitchPayer();
    }

    /// <summary>Returns the previous value, which the caller must set again when it has handled its message.</summary>
    public static WorkTurn? SetSession(WorkTurn? turn)
    {
        var outer = t_session;
        t_session = turn;
        SwitchPayer();
        return outer;
    }

    /// <summary>Charges this thread's time so far, and returns for how long it has worked for this turn.</summary>
    public static TimeSpan Settle(WorkTurn turn, long now)
    {
        if (t_payer != turn)
        {
            return TimeSpan.Zero;
        }

        turn.AddNodeTime(turn.Time.GetElapsedTime(t_chargedUntil, now));
        t_chargedUntil = now;
        return turn.Time.GetElapsedTime(t_payingSince, now);
    }

    private static void SwitchPayer()
    {
        var next = t_command ?? t_session;
        var previous = t_payer;
        if (next == previous)
        {
            return;
        }

        var now = (next ?? previous)!.Time.GetTimestamp();
        previous?.AddNodeTime(previous.Time.GetElapsedTime(t_chargedUntil, now));
        t_payer = next;
        t_chargedUntil = now;
        t_payingSince = now;
    }
}
