namespace MailCluster.LoadTest.Ledgers;

/// <summary>The kinds of error that a ledger check can find.</summary>
public enum FindingKind
{
    /// <summary>The message was acknowledged and never deleted, but is missing.</summary>
    Lost,

    /// <summary>The message was retrieved earlier and never deleted, but is now missing.</summary>
    RemovedUnmarked,

    /// <summary>The message is in the mailbox more than once.</summary>
    Duplicate,

    /// <summary>The message is still in the mailbox, although its deletion was acknowledged.</summary>
    Resurrected,

    /// <summary>The message's body differs from the one that was sent.</summary>
    Changed,

    /// <summary>The message is in the mailbox of a user who was not one of its accepted recipients.</summary>
    Stray,
}

/// <param name="Number">The message number from the X-MailCluster-Load field.</param>
public sealed record Finding(FindingKind Kind, string User, long Number, string Text);

/// <summary>The result of a ledger check. It is green if no errors were found.</summary>
public sealed record LedgerVerdict
{
    /// <summary>The maximum number of findings that are listed; further ones are only counted.</summary>
    public const int FindingsMax = 100;

    public required string Path { get; init; }

    public bool IsGreen => FindingCount == 0;

    /// <summary>The number of messages that the server accepted with 250.</summary>
    public required long Acknowledged { get; init; }

    /// <summary>The number of copies of those messages, one per recipient.</summary>
    public required long Copies { get; init; }

    /// <summary>Copies whose deletion was acknowledged and took effect.</summary>
    public required long Removed { get; init; }

    /// <summary>Copies that were found exactly once, as expected.</summary>
    public required long Found { get; init; }

    /// <summary>Copies that are still in the server's delivery queue.</summary>
    public required long InSpool { get; init; }

    /// <summary>Copies whose deleting QUIT got no reply. They may be either present or deleted.</summary>
    public required long Undecided { get; init; }

    /// <summary>Copies found without an acknowledgement, because the reply was lost or not recorded.</summary>
    public required long Unacknowledged { get; init; }

    /// <summary>False if the generator crashed during the run.</summary>
    public required bool RunFinished { get; init; }

    public required long FindingCount { get; init; }

    public required IReadOnlyDictionary<FindingKind, long> Counts { get; init; }

    public required IReadOnlyList<Finding> Findings { get; init; }

    public override string ToString() => System.FormattableString.Invariant(
        $"{(IsGreen ? "GREEN" : "RED")}: {Acknowledged:N0} messages acknowledged, {Copies:N0} copies: {Found:N0} found once, {Removed:N0} removed and gone, {Undecided:N0} undecided, {InSpool:N0} in the spool; {Unacknowledged:N0} found without an acknowledgement; {FindingCount:N0} findings{(RunFinished ? "" : "; the generator died during the run")}.");
}
