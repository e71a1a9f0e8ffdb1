using MailCluster.Actors.Fairness;
using MailCluster.Shared.Imap;

namespace MailCluster.Messages;

/// <summary>
/// Stops a SEARCH, SORT or THREAD that takes too long, or whose client has disconnected. The time in which it waits for
/// its turn counts only after a disconnect (invariant I20).
/// </summary>
/// <param name="gone">Cancelled when the client has closed its side of the connection.</param>
internal sealed class SearchDeadline(TimeProvider time, CancellationToken gone)
{
    public static readonly TimeSpan TimeMax = TimeSpan.FromMinutes(2);

    /// <summary>The limit after a half-close: a script may close its side and still read the responses.</summary>
    private static readonly TimeSpan TimeMaxAfterDisconnect = TimeSpan.FromSeconds(2);

    private readonly TurnStopwatch _stopwatch = new(time);

    /// <exception cref="TimeoutException">The deadline has passed.</exception>
    public void Check()
    {
        var isAbandoned = gone.IsCancellationRequested && _stopwatch.Elapsed > TimeMaxAfterDisconnect;
        if (isAbandoned || _stopwatch.Worked > TimeMax)
        {
            throw new TimeoutException("The search exceeded its time limit.");
        }
    }

    /// <summary>Wraps a message to check the deadline before each search key, since there may be thousands.</summary>
    public ISearchedText Guard(ISearchedText text) => new GuardedText(text, this);

    private sealed class GuardedText(ISearchedText text, SearchDeadline deadline) : ISearchedText
    {
        public DateOnly? Sent => text.Sent;

        public string? Body => Checked().Body;

        public string Header => text.Header;

        public IEnumerable<string> Field(string name) => Checked().Field(name);

        private ISearchedText Checked()
        {
            deadline.Check();
            return text;
        }
    }
}
