using System.Text.Json.Serialization;

namespace MailCluster.Import.Verification;

/// <summary>The result of comparing one mailbox, or the users of domains.</summary>
internal sealed class VerificationReport
{
    /// <summary>Further differences are only counted.</summary>
    public const int NamedMax = 1000;

    private const int PrintedMax = 100;

    public VerificationReport(IReadOnlyCollection<Difference> differences)
    {
        Unexplained = differences.Count(static each => each.Explanation is null);
        Explained = differences.Count - Unexplained;
        Differences = [.. differences.OrderBy(static each => each.Explanation is not null).Take(NamedMax)];
        var unexplained = differences.Where(static each => each.Explanation is null);
        Remedies = [.. unexplained.Select(static each => each.Remedy).Distinct()];
    }

    public int SourceMessages { get; init; }

    public int Messages { get; init; }

    /// <summary>The messages of both sides whose digests were not known from an earlier run.</summary>
    public int MessagesRead { get; init; }

    public int Unexplained { get; }

    public int Explained { get; }

    /// <summary>The unexplained differences come first.</summary>
    public IReadOnlyList<Difference> Differences { get; }

    /// <summary>The advice for the unexplained differences, also for those that are only counted.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> Remedies { get; }

    /// <summary>The sizes of the source's folders, by their name and number of messages.</summary>
    [JsonIgnore]
    public ILookup<(string, long), long>? SourceSizes { get; init; }

    /// <summary>Returns a line for each of the first differences.</summary>
    public IEnumerable<string> Describe(string owner) => Differences.Take(PrintedMax)
        .Select(each => $"{owner}: {(each.Explanation is null ? each.Kind : "explained")}: {each.Item} {each.Name}: "
            + $"{each.Detail} {each.Explanation}".TrimEnd())
        .Concat(Unexplained + Explained - PrintedMax is > 0 and var more
            ? [FormattableString.Invariant($"{owner}: {more} more are hidden. --json lists up to {NamedMax}.")] : []);
}
