using System.Collections.Immutable;

namespace MailCluster.Actors.Feedback;

/// <summary>The settings of DMARC reports, TLS reports and complaints. All of them are off by default.</summary>
internal sealed record ReportOptions
{
    /// <summary>The local part at which every hosted domain receives reports.</summary>
    public const string LocalPart = "mail-reports";

    /// <summary>How long reports and complaints are kept.</summary>
    public static readonly TimeSpan KeepFor = TimeSpan.FromDays(90);

    public bool Reads { get; init; }

    /// <summary>This many complaints in 24 hours hold a user's mail. Null means never.</summary>
    public int? HoldAfter { get; init; }

    /// <summary>The domains whose complaints count. If it is empty, those of any domain do.</summary>
    public ImmutableArray<string> ComplaintSigners { get; init; } = [];

    public bool SendsDmarc { get; init; }

    public bool SendsTls { get; init; }

    /// <summary>The author of the reports that this host sends. It is set if any are sent.</summary>
    public string? From { get; init; }

    public int PerDayMax { get; init; } = 1000;
}
