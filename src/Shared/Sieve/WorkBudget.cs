namespace MailCluster.Shared.Sieve;

/// <summary>Bounds the CPU time of a run without a clock, so that the same input always has the same result.</summary>
internal sealed class WorkBudget(long limit)
{
    private HashSet<object>? _paid;

    public long Spent { get; private set; }

    /// <summary>Whether a script was stopped because it needed more.</summary>
    public bool IsExhausted => Spent > limit;

    public void SpendOnce(object purpose, long units) => Spend((_paid ??= []).Add(purpose) ? units : 0);

    /// <summary>Call before the work is done.</summary>
    public void Spend(long units)
    {
        Spent += units;
        if (IsExhausted)
        {
            throw new SieveException("The script takes too long for this message. Use fewer or simpler tests.");
        }
    }
}
