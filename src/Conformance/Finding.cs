namespace MailCluster.Conformance;

/// <summary>The result of one probe: a short description of what it observed, and the verdict.</summary>
internal sealed record Finding(string Seen, Verdict Verdict)
{
    private const int SeenMax = 600;

    /// <summary>The observation, truncated and reduced to printable ASCII so that it cannot break a table.</summary>
    public string Seen { get; } = string.Concat(Seen.Take(SeenMax).Select(
        octet => octet == '\t' ? "\\t" : octet is >= ' ' and <= '~' ? octet.ToString() : "?"));

    public static Finding Pass(string seen) => new(seen, Verdict.Pass);

    public static Finding Partly(string seen) => new(seen, Verdict.Partly);

    public static Finding Fail(string seen) => new(seen, Verdict.Fail);

    public static Finding NotRun(string whatToGive) => new($"not run ({whatToGive})", Verdict.NotRun);

    public static Finding NotObservable(string reason) => new(reason, Verdict.NotObservable);
}
