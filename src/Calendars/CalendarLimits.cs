namespace MailCluster.Calendars;

/// <summary>The bounds on one calendar object. They lie well above what calendar clients create.</summary>
internal static class CalendarLimits
{
    /// <summary>
    /// CALDAV:max-instances. It limits a rule's COUNT, its instances in its first year, and one expansion. A daily
    /// event reaches it after 54 years. A rule without an end is accepted.
    /// </summary>
    public const int MaxInstances = 20_000;

    /// <summary>CALDAV:max-attendees-per-instance.</summary>
    public const int MaxAttendees = 1_000;

    /// <summary>The overridden instances of one series.</summary>
    public const int MaxOverrides = 5_000;

    /// <summary>RFC 5545 §3.6.1 advises one RRULE per component.</summary>
    public const int MaxRules = 4;

    /// <summary>Lines before unfolding. A photo of 10 MiB has about 140,000.</summary>
    public const int MaxLines = 250_000;

    public const int MaxUidLength = 1_000;

    /// <summary>The size of one expanded object, in bytes.</summary>
    public const int MaxExpandedSize = 16 << 20;

    /// <summary>The steps that the evaluation of one object may take. A step is about a microsecond of CPU.</summary>
    public const int MaxSteps = 500_000;
}

/// <summary>An object has too many instances in the requested range (CALDAV:max-instances).</summary>
internal sealed class CalendarLimitException() : Exception("The recurrence has too many instances.");

/// <summary>Counts the work of evaluating recurrences, and stops it at a limit.</summary>
internal sealed class WorkBudget(long steps = CalendarLimits.MaxSteps)
{
    private long _left = steps;

    public void Spend(long steps)
    {
        if ((_left -= steps) < 0)
        {
            throw new CalendarLimitException();
        }
    }
}
