using System.Text;
using MailCluster.Actors.Sieve;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>The addresses in Sieve scripts. Only the rules of the console's editor are ever rewritten.</summary>
internal static class ScriptReferences
{
    public static readonly AddressUse Scripts = new(FindAsync, FollowAsync) { DependsOnRecipient = true };

    /// <summary>These scripts are found by the person who has set them up, not by an address in their text.</summary>
    public static readonly ReferenceKind LeftBehind =
        new("team-script", "Filters set up in other mailboxes", "They stay, and send mail away. Check them.");

    private const string Host = "the host";

    private const string Person =
        "(SELECT p.local_part || '@' || e.name FROM account p JOIN domain e ON e.id = p.domain WHERE p.id = ";

    private const string Columns = $"x.tenant, x.name, x.content, {Person}x.set_by), {Person}x.activated_by)";

    /// <param name="leftBehind">Gets the scripts that send mail away, and that a departing user has set up.</param>
    private static async ValueTask<List<Script>> ListAsync(AddressScan scan, List<string>? leftBehind = null)
    {
        var scripts = await scan.ListOfUsersAsync("sieve_script", "mailbox", Columns, null, ReadOfUser)
            .ConfigureAwait(false);
        var shared = await scan.Session.ListAsync(
            $"SELECT CASE WHEN tenant = 0 THEN '{Host}' ELSE 'the tenant' END, mailbox, tenant, name, content "
            + "FROM sieve_script WHERE mailbox = 0 AND tenant IN ($1, $2)",
            Read, scan.Tenant, scan.Change.IsMove ? scan.Tenant : 0L).ConfigureAwait(false);
        return [.. scripts, .. shared.OfType<Script>()];

        Script? ReadOfUser(ISqlRow row)
        {
            if (!scan.Change.IsRename && (scan.Affects(row.TextOrNull(5)) || scan.Affects(row.TextOrNull(6)))
                && row.Text(0) is { Length: > 0 } holder && !scan.Affects(holder)
                && ScriptAddresses.TargetsOf(SieveScript.Compile("", SieveLevel.User, row.Octets(4), out _))
                    is [var target, .. var more])
            {
                leftBehind?.Add($"\"{row.Text(3)}\" of {holder} (to {target}{(more.Length > 0 ? " and more" : "")})");
            }

            return Read(row);
        }

        Script? Read(ISqlRow row)
        {
            var (holder, text) = (row.Text(0), Encoding.UTF8.GetString(row.Octets(4)));
            if (!scan.IsMentioned(holder, text))
            {
                return null;
            }

            // A rule may also have the address where the editor does not replace it, such as in a reply's text.
            var after = (scan.Change.IsRename ? scan.Rules?.Invoke(text, scan.Map) : null) ?? text;
            return new(
                holder, row.Number(1), row.Number(2), row.Text(3), after == text ? null : after,
                after == text || scan.IsMentioned(holder, after));
        }
    }

    private static async ValueTask FindAsync(AddressScan scan, ReferenceReport report)
    {
        List<string> leftBehind = [];
        var scripts = (await ListAsync(scan, leftBehind).ConfigureAwait(false))
            .FindAll(script => script.Holder.Length > 0 && (report.IsForHost || script.Holder != Host));
        var effect = scan.Change.IsMove ? "They name an address of the other tenant, and are not changed. Check them."
            : scan.Change.KeepsAlias ? "They keep the old name. Edit them before you remove its alias."
            : "They keep the old name, so a redirect goes to its next owner. Edit them.";
        report.Add(
            new("script", "Sieve filter scripts", effect), scripts.Where(static one => one.IsLeft).Select(Name));
        report.Add(
            new("rule", "Filter rules", "They follow the new name.", Follows: true),
            scripts.Where(static one => one.Rewritten is not null).Select(Name));
        report.Add(LeftBehind, leftBehind);

        string Name(Script script) => $"\"{script.Name}\" of {scan.NameOf(script.Holder, report)}";
    }

    private static async ValueTask FollowAsync(AddressScan scan)
    {
        var scripts = scan.Change.IsRename ? await ListAsync(scan).ConfigureAwait(false) : [];
        if (scripts.Exists(static script => script is { Holder: Host, Rewritten: not null }))
        {
            // The tenant's lock does not cover the host's scripts, so they are locked and read again.
            _ = await scan.TextsAsync(
                "SELECT name FROM sieve_script WHERE mailbox = 0 AND tenant = 0 ORDER BY name FOR UPDATE")
                .ConfigureAwait(false);
            scripts = await ListAsync(scan).ConfigureAwait(false);
        }

        _ = scripts.RemoveAll(static script => script.Rewritten is null);
        DirectorySession.Announce(scan.Session, ChangeNotice.OfEach(scripts.Select(OwnerOf), ChangeNotice.OfScripts));
        _ = await scan.Session.RunEachAsync(
            "UPDATE sieve_script SET content = $4 WHERE mailbox = $1 AND tenant = $2 AND name = $3",
            from one in scripts
            select new object?[] { one.Mailbox, one.Tenant, one.Name, Encoding.UTF8.GetBytes(one.Rewritten!) })
            .ConfigureAwait(false);
    }

    private static SieveOwner OwnerOf(Script script) =>
        script.Mailbox != 0 ? SieveOwner.Of(new MailboxId(script.Mailbox))
        : script.Tenant != 0 ? SieveOwner.Of(new TenantId(script.Tenant)) : SieveOwner.Host;

    /// <param name="IsLeft">True if the script still has the address after the change.</param>
    private sealed record Script(string Holder, long Mailbox, long Tenant, string Name, string? Rewritten, bool IsLeft);
}
