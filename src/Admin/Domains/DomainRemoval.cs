using System.Globalization;
using MailCluster.Admin.Accounts.Aliases;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Admin.Mailboxes;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains;

/// <summary>Everything that "domain remove" is about to delete, as read through the API.</summary>
/// <param name="Users">Includes the postmaster.</param>
internal sealed record DomainRemoval(
    IReadOnlyList<UserView> Users, IReadOnlyList<AliasView> Aliases, IReadOnlyList<SigningKeyView> Keys,
    long PostmasterMessages)
{
    public DomainContents Contents => new(
        [.. Users.Select(static user => user.Address).Where(static user => !DomainContents.IsPostmaster(user))],
        [.. Aliases.Select(static alias => alias.Address)],
        [.. Keys.Select(static key => key.Selector)],
        PostmasterMessages);

    /// <summary>For example "3 users and their mail, 2 aliases".</summary>
    public string Summary => string.Create(CultureInfo.InvariantCulture, $"{Users.Count:N0} users and their mail")
        + Count(Aliases.Count, "alias", "aliases") + Count(Keys.Count, "DKIM key", "DKIM keys");

    public static async Task<DomainRemoval> ReadAsync(
        AdminClient client, string domain, CancellationToken cancellationToken)
    {
        var path = $"domains/{AdminClient.Escape(domain)}";
        var users = await client.ListAsync($"{path}/users", UserJson.Default.PageUserView, cancellationToken);
        var aliases = await client.ListAsync($"{path}/aliases", AliasJson.Default.PageAliasView, cancellationToken);
        var keys = await client.GetAsync($"{path}/keys", DomainRecordJson.Default.SigningKeysView, cancellationToken);
        var postmaster = await client.FindAsync(
            $"mailboxes/{AdminClient.Escape($"postmaster@{domain}")}", MailboxJson.Default.MailboxView,
            cancellationToken);
        return new(users, aliases, keys.Keys, postmaster?.Messages ?? 0);
    }

    /// <summary>Lists the aliases, with their targets, and the DKIM keys that are removed with the domain.</summary>
    public void WriteLosses(Terminal terminal, string verb)
    {
        foreach (var alias in Aliases)
        {
            terminal.Error.WriteLine($"{verb} the alias {alias.Address} -> {string.Join(", ", alias.Targets)}");
        }

        foreach (var key in Keys)
        {
            terminal.Error.WriteLine($"{verb} the DKIM key {key.RecordName}");
        }
    }

    private static string Count(int count, string singular, string plural) => count == 0 ? ""
        : string.Create(CultureInfo.InvariantCulture, $", {count:N0} {(count == 1 ? singular : plural)}");
}
