using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>The supported special-use attributes of folders (RFC 6154 §2).</summary>
public static class SpecialUses
{
    public const string Junk = "\\Junk";

    internal const string Archive = "\\Archive";

    internal const string Trash = "\\Trash";

    public static readonly ImmutableArray<string> All = [Archive, "\\Drafts", Junk, "\\Sent", Trash];
}
