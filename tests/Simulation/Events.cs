using System.Globalization;
using MailCluster.Testing;

namespace MailCluster.Simulation;

/// <summary>
/// Records the events of a run in order. They are always hashed, and also written as text if a writer is given.
/// </summary>
internal sealed class Events(SeededScheduler scheduler, TextWriter? to)
{
    private const ulong Prime = 1099511628211;

    private ulong _hash = 14695981039346656037;

    public long Count { get; private set; }

    /// <summary>A hash of all events and all scheduling choices.</summary>
    public ulong Trace => (_hash ^ scheduler.Trace) * Prime;

    /// <summary>
    /// Records an event. The text must depend only on the event, so that identical runs give identical text.
    /// </summary>
    public void Add(FormattableString text)
    {
        var line = FormattableString.Invariant(text);
        Count++;
        _hash = (_hash ^ (ulong)scheduler.Time.Now.Ticks) * Prime;
        foreach (var letter in line)
        {
            _hash = (_hash ^ letter) * Prime;
        }

        to?.WriteLine($"{scheduler.Time.Now.TotalSeconds.ToString("000.000000", CultureInfo.InvariantCulture)} {line}");
    }
}
