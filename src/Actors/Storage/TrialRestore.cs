namespace MailCluster.Actors.Storage;

/// <summary>
/// Says whether this node runs on a copy of a store beside the live one. A copy must have no effect outside, so every
/// operation that has one checks <see cref="IsOn"/> first.
/// </summary>
/// <param name="isSet">The value of Restore.Trial.</param>
/// <param name="isImplied">Returns true if the node only reads a bucket that its database does not own.</param>
internal sealed class TrialRestore(bool isSet, Func<bool>? isImplied = null)
{
    public const string Remedy =
        "If this is the live store, turn off Restore.Trial and Store.Objects.ReadOnly, and restart the node. With an "
        + "object store, then run \"mailcluster store claim\".";

    public bool IsOn => isSet || isImplied?.Invoke() == true;

    /// <summary>The text for the log, the readiness report and doctor. Null unless this is a trial.</summary>
    public string? Warning => !IsOn ? null
        : "This is a trial restore, because "
            + (isSet ? "Restore.Trial is set"
                : "Store.Objects.ReadOnly is set and the database does not own the bucket")
            + ". The node sends no mail, orders no certificate, syncs no directory and changes no object.";
}
