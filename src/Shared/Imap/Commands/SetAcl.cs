using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// SETACL. RFC 4314 §3.1: "SETACL" SP mailbox SP identifier SP mod-rights. A leading "+" adds the rights and a leading
/// "-" removes them; otherwise they replace the present ones.
/// </summary>
internal static class SetAcl
{
    public static readonly ImapCommandSpec Spec = new("SETACL", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    /// <summary>Longer than any address, and than any name of a group.</summary>
    private const int IdentifierLengthMax = 1000;

    /// <summary>Parses mailbox SP identifier. An empty identifier is a syntax error (RFC 4314 §3).</summary>
    public static bool TryTakeEntry(
        ImapSession session, ref ImapArguments arguments, out string? name, out string identifier)
    {
        identifier = "";
        return arguments.TryTakeFolder(session.IsUtf8, out name) && arguments.TryTakeSpace()
            && arguments.TryTakeText(out identifier) && identifier.Length is > 0 and <= IdentifierLengthMax
            && !identifier.Any(char.IsControl);
    }

    public static void Change(ImapSession session, string? name, string identifier, RightsChange change) =>
        Folders.Find(session, name, AccessRights.Administer, folder =>
        {
            if (identifier[0] == '-' && change.Added != AccessRights.None)
            {
                session.No("CANNOT", "Negative rights are not supported");
                return;
            }

            session.Ask(
                new ImapEffect.WriteAcl(folder, identifier, change),
                _ => Complete(session, folder, identifier, change));
        });

    /// <summary>Warns if the grant is left without "l". After "+" or "-", only the stored rights show that.</summary>
    private static void Complete(ImapSession session, FolderRow folder, string identifier, RightsChange change)
    {
        if (change.Added.Has(AccessRights.Lookup) || change == RightsChange.To(change.Added))
        {
            Reply(change.Added);
            return;
        }

        var name = Grantee.Complete(identifier, folder.Access?.Address ?? session.Identity!.Address);
        session.Ask(new ImapEffect.ReadAcl(folder), grants => Reply(
            Array.Find(grants, grant => grant.Identifier.Equals(name, StringComparison.OrdinalIgnoreCase))?.Rights
            ?? AccessRights.None));

        void Reply(AccessRights rights)
        {
            var warns = AccessRules.LacksLookup(rights);
            session.Ok(warns ? AccessRules.NoEffect : $"{session.CommandName} completed", warns ? "ALERT" : null);
        }
    }

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!TryTakeEntry(session, ref arguments, out var name, out var identifier) || !arguments.TryTakeSpace()
            || !arguments.TryTakeText(out var text) || !arguments.IsAtEnd)
        {
            session.Bad("SETACL expects a mailbox name, an identifier and rights");
        }
        else if (!RightsText.TryParse(text is ['+' or '-', .. var letters] ? letters : text, out var rights))
        {
            session.Bad("Unknown right; the rights are lrswipkxteacd");
        }
        else
        {
            Change(session, name, identifier, text switch
            {
                ['+', ..] => new(AccessRights.None, rights),
                ['-', ..] => new(rights, AccessRights.None),
                _ => RightsChange.To(rights),
            });
        }
    }
}
