using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Commands;
using MailCluster.Shared;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Reports the last sync of each tenant's directory. It does not contact the tenants' servers.</summary>
internal static class DirectorySyncCheck
{
    public const string Name = "directories";

    private const int PageSize = 200;

    private static readonly TimeSpan Overdue = TimeSpan.FromHours(1);

    public static async Task<List<Finding>> RunAsync(
        DoctorContext context, StoreInspection? inspection, CancellationToken cancellationToken)
    {
        if (inspection is null)
        {
            return [];
        }

        var (store, findings, good) = (new TenantDirectoryStore(inspection, context.Time), new List<Finding>(), 0);
        try
        {
            TenantId after = default;
            while (await store.ListAsync(after, PageSize, cancellationToken) is [.., var last] page)
            {
                var problems = page.Select(directory => Judge(context, directory)).OfType<Finding>().ToList();
                findings.AddRange(problems);
                (good, after) = (good + page.Length - problems.Count, last.Tenant);
            }
        }
        catch (StoreUnavailableException e)
        {
            findings.Add(Finding.Error(
                Name, $"The database failed during the check: {e.Message}", "Check it, and run doctor again."));
        }

        return good == 0 ? findings
            : [.. findings, Finding.Ok(Name, $"The last sync succeeded for {DoctorReport.Count(good, "tenant")}.")];
    }

    private static Finding? Judge(DoctorContext context, TenantDirectoryRow directory)
    {
        var (tenant, now) = (directory.TenantName, context.Time.GetUtcNow());
        return directory.Problem is { } problem
            ? Finding.Warning(
                tenant, $"The last sync did not succeed. {problem}",
                $"Fix the cause, and run: {Command("test")}\nThen run: {Command("sync")}")
            : DirectorySettings.Parse(directory.Settings).BindDn is not null && directory.BindPassword is null
                ? Finding.Error(tenant, "The bind password is missing.", $"Run: {Command("set")} --bind-password-stdin")
            : directory.LastSuccess is null
                ? Finding.Warning(tenant, "The directory has never been synced.", $"Run: {Command("sync")}")
            : directory.NextSync < now - Overdue && directory.ClaimedUntil < now
                ? Finding.Warning(
                    tenant, $"A sync has been due since {TimeText.Write(directory.NextSync.Value)} UTC.",
                    "Check that a node is running and that the tenant is not suspended.")
            : null;

        string Command(string verb) => context.Hints.Command($"directory {verb} --tenant {CommandHints.Quote(tenant)}");
    }
}
