namespace MailCluster.LoadTest.Scenarios;

/// <summary>The part of a scenario that one of several generators plays.</summary>
/// <param name="Index">The number of the part, from 0.</param>
internal sealed record RunPart(int Index, int Count)
{
    public const int CountMax = 1000;

    public static readonly RunPart Whole = new(0, 1);

    /// <summary>Returns this part's share of a number. The shares of all parts add up to the number.</summary>
    public int ShareOf(int total) => (total / Count) + (Index < total % Count ? 1 : 0);

    /// <summary>Returns the sum of the shares of the earlier parts.</summary>
    public int OffsetIn(int total) => (total / Count * Index) + Math.Min(Index, total % Count);
}
