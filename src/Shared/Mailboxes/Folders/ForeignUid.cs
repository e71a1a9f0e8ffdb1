namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>
/// Chooses the UID for a message imported from another server. While the folder keeps that server's UIDVALIDITY, a UID
/// must never refer to a different message than it did there (RFC 9051 §2.3.1.1). Otherwise clients show the wrong
/// cached message.
/// </summary>
/// <param name="UidValidity">The folder's UIDVALIDITY from now on, or null if it needs a new one.</param>
public readonly record struct ForeignUid(UidValidity? UidValidity, Uid Uid)
{
    /// <summary>The highest imported UID that is preserved, which leaves room for new mail.</summary>
    public const uint Most = 4_000_000_000;

    /// <summary>
    /// The start of 2026 in Unix seconds. After a migration, new mail gets UIDs that start at the time of the
    /// migration, far above the old server's. Mail that reaches the old server late therefore has no UID conflict here.
    /// </summary>
    public const uint OwnFrom = 1_767_225_600;

    /// <summary>
    /// Values from here on are taken to be timestamps. A mailbox's first UIDVALIDITY is a counter below it.
    /// </summary>
    private const uint TimesFrom = 1_000_000_000;

    /// <summary>Returns the UIDNEXT for a folder whose import has finished.</summary>
    public static Uid FirstOwn(Uid next, DateTimeOffset now) => next.Value >= OwnFrom
        ? next : new((uint)Math.Clamp(now.ToUnixTimeSeconds(), OwnFrom, Most));

    /// <summary>
    /// Other servers use 1 or a timestamp. So does this one, except for a mailbox's first folder. Any other value can
    /// equal ours by chance.
    /// </summary>
    internal static bool IsUsual(UidValidity theirs) => theirs.Value is 1 or >= TimesFrom;

    /// <param name="own">The folder's UIDVALIDITY on this server.</param>
    /// <param name="next">The folder's UIDNEXT on this server. It is 1 if the folder never had a message.</param>
    /// <param name="theirs">The UIDVALIDITY on the old server, or 0 if UIDs are not to be preserved.</param>
    /// <param name="uid">The UID on the old server, or 0 if the message had none yet.</param>
    public static ForeignUid Choose(UidValidity own, Uid next, UidValidity theirs, Uid uid, DateTimeOffset now)
    {
        var isTakenOver = next.Value == 1 && IsUsual(theirs);
        if (theirs.Value == 0 || (theirs != own && !isTakenOver))
        {
            return new(own, next);
        }

        return uid.Value >= next.Value ? new(theirs, uid)
            : uid.Value == 0 || (uid.Value < OwnFrom && next.Value >= OwnFrom) ? new(theirs, FirstOwn(next, now))
            : new(null, next);
    }
}
