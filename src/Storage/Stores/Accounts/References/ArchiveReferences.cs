namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>The user who gets a tenant's archive copies.</summary>
internal static class ArchiveReferences
{
    public static readonly AddressUse Address = new(FindAsync, FollowAsync) { DependsOnRecipient = true };

    private static async ValueTask<string?> FindAffectedAsync(AddressScan scan) =>
        (await scan.TextsAsync("SELECT address FROM tenant_archive WHERE tenant = $1", scan.Tenant)
            .ConfigureAwait(false)).FirstOrDefault(scan.Affects);

    private static async ValueTask FindAsync(AddressScan scan, ReferenceReport report)
    {
        if (await FindAffectedAsync(scan).ConfigureAwait(false) is { } address)
        {
            var effect = scan.Change.IsRename
                ? "They follow the new name." : "The tenant's mail is no longer archived.";
            report.Add(new("archive", "Archive copies", effect, scan.Change.IsRename), [scan.NameOf(address, report)]);
        }
    }

    private static async ValueTask FollowAsync(AddressScan scan)
    {
        if (scan.Change.IsRename && await FindAffectedAsync(scan).ConfigureAwait(false) is { } address)
        {
            _ = await scan.Session.RunAsync(
                "UPDATE tenant_archive SET address = $2 WHERE tenant = $1", scan.Tenant, scan.Map(address))
                .ConfigureAwait(false);
        }
    }
}
