using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>The supported special-use attributes of folders (RFC 6154 §2).</summary>
public static class SpecialUses
{
    public const string Junk = "\\Junk";

    internal const string Archive = "\\Archive";

    internal const string Drafts = "\\Drafts";

    internal const string Trash = "\\Trash";

    /// <summary>The uses for which every new mailbox gets a folder.</summary>
    public static readonly ImmutableArray<string> All = [Archive, Drafts, Junk, "\\Sent", Trash];

    /// <summary>The uses that a folder can have. "\Important" is from RFC 8457 §3.</summary>
    internal static readonly ImmutableArray<string> Assignable = [.. All, "\\Important"];
}
