using System.Collections.Concurrent;
using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Ldap;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Manages the LDAP directory of a tenant.</summary>
internal sealed class DirectoryOperations(
    CallerDirectory lookup, ITenantStore tenants, TenantDirectoryStore store, SecretProtector secrets,
    LdapConnector connector, DirectoryClient client, DirectorySync sync, TimeProvider time)
{
    /// <summary>The title of the refusal for a tenant that exists but has no directory.</summary>
    public const string NoDirectory = "No directory";

    private readonly ConcurrentDictionary<TenantId, bool> _tested = [];

    public async Task<Outcome<DirectoryView>> FindAsync(
        Caller caller, string tenant, CancellationToken cancellationToken)
    {
        var found = await FindRowAsync(caller, Permission.ReadTenant, tenant, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var row = found.Value;
        var settings = DirectorySettings.Parse(row.Settings);
        var users = await store.CountUsersAsync(row.Tenant, cancellationToken);
        var isSyncing = row.ClaimedUntil > time.GetUtcNow();
        var report = row.Report is null
            ? null : JsonSerializer.Deserialize(row.Report, DirectoryJson.Default.SyncReport);
        return new DirectoryView(row.TenantName, settings, users, isSyncing, row.NextSync, row.LastSuccess, report);
    }

    public Task<Outcome<DirectoryView>> SetAsync(
        Caller caller, string tenant, DirectoryRequest request, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, tenant, cancellationToken)
        .RunAsync(found => ApplyAsync(caller, tenant, found, request, cancellationToken));

    public async Task<Refusal?> RemoveAsync(Caller caller, string tenant, CancellationToken cancellationToken)
    {
        var found = await FindRowAsync(caller, Permission.ChangeTenant, tenant, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        using var audit = caller.Audit("directory.remove", found.Value.Tenant, found.Value.TenantName);
        return Refusal.From(await store.RemoveAsync(found.Value.Tenant, cancellationToken), "directory", tenant);
    }

    public async Task<Outcome<DirectoryTestResult>> TestAsync(
        Caller caller, string tenant, DirectoryTest test, CancellationToken cancellationToken)
    {
        var found = await FindRowAsync(caller, Permission.ChangeTenant, tenant, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var row = found.Value;
        if (!_tested.TryAdd(row.Tenant, true))
        {
            return new Refusal(RefusalKind.Busy, "A test is running", "Try again when it has ended.");
        }

        var checks = new List<DirectoryCheck>();
        try
        {
            checks.AddRange(await client.TestAsync(row, cancellationToken));
            if (checks.Exists(static check => check.Ok))
            {
                checks.Add(await TestSyncAsync(caller, row.Tenant, cancellationToken));
                if (test.User is { } user)
                {
                    checks.Add(await TestUserAsync(caller, row, user, test.Password ?? "", cancellationToken));
                }
            }
        }
        catch (LdapException e)
        {
            checks.Add(new("directory", false, e.Message));
        }
        finally
        {
            _ = _tested.TryRemove(row.Tenant, out _);
        }

        return new DirectoryTestResult(checks.TrueForAll(static check => check.Ok), checks);
    }

    /// <param name="cancellationToken">Ends the wait for the result. The sync itself continues.</param>
    public async Task<Outcome<SyncReport>> SyncAsync(
        Caller caller, string tenant, SyncRequest request, CancellationToken cancellationToken)
    {
        var found = await FindRowAsync(caller, Permission.ChangeTenant, tenant, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var run = sync.RunAsync(caller, found.Value.Tenant, request, isScheduled: false);
        return await run.WaitAsync(cancellationToken);
    }

    private async Task<Outcome<DirectoryView>> ApplyAsync(
        Caller caller, string tenant, TenantState found, DirectoryRequest request, CancellationToken cancellationToken)
    {
        var row = await store.FindAsync(found.Id, cancellationToken);
        var before = row is null ? null : DirectorySettings.Parse(row.Settings);
        var domains = await tenants.ListDomainsAsync(found.Id, 1, cancellationToken);
        var applied = DirectoryRequestRules.Apply(before, request, domains.FirstOrDefault());
        if (applied.IsRefused)
        {
            return applied.Refusal;
        }

        var settings = applied.Value;
        if ((CheckServers(settings) ?? CheckPassword(caller, request.BindPassword, before, settings)) is { } refusal)
        {
            return refusal;
        }

        var key = ClientKeyToStore(request, before, settings, row?.ClientKey);
        var needsKey = settings.ClientCertificate is not null || !string.IsNullOrWhiteSpace(request.ClientKey);
        if (needsKey && key is null)
        {
            return Refusal.Invalid(
                "The client key", "Give the client certificate together with its own key, in PEM and not encrypted.");
        }

        var password = BindPasswordToStore(request, settings, row?.BindPassword);
        using var audit = caller.Audit("directory.set", found.Id, found.Name);
        var old = before is null ? [] : DirectoryText.Settings(before).ToDictionary();
        foreach (var (name, value) in DirectoryText.Settings(settings))
        {
            _ = audit.Set(name.ToLowerInvariant(), old.GetValueOrDefault(name), value);
        }

        _ = audit.Set("bind password", null, request.BindPassword is null ? null : "changed");
        var json = JsonSerializer.Serialize(settings, DirectoryJson.Default.DirectorySettings);
        _ = await store.SetAsync(found.Id, json, password, key, settings.Interval, cancellationToken);
        return await FindAsync(caller, tenant, cancellationToken);
    }

    /// <summary>Returns the encrypted key, or null if there is no client certificate or no key that fits it.</summary>
    private byte[]? ClientKeyToStore(
        DirectoryRequest request, DirectorySettings? before, DirectorySettings settings, byte[]? stored)
    {
        if (settings.ClientCertificate is not { } certificate)
        {
            return null;
        }

        // The key may also be in the certificate's own text.
        var keyText = string.IsNullOrWhiteSpace(request.ClientKey) ? null : request.ClientKey;
        if (DirectoryRequestRules.KeyOf(certificate, keyText ?? request.ClientCertificate ?? "") is { } pem)
        {
            return secrets.ProtectText(SecretColumns.DirectoryClientKey, pem);
        }

        var keepsKey = keyText is null && certificate == before?.ClientCertificate;
        return keepsKey ? stored : null;
    }

    private byte[]? BindPasswordToStore(DirectoryRequest request, DirectorySettings settings, byte[]? stored)
    {
        if (request.BindPassword is { } given)
        {
            return secrets.ProtectText(SecretColumns.DirectoryPassword, given);
        }

        return settings.BindDn is null ? null : stored;
    }

    private static Refusal? CheckPassword(
        Caller caller, string? password, DirectorySettings? before, DirectorySettings settings)
    {
        if (password is not null)
        {
            return CheckNewPassword(password, settings);
        }

        if (settings.BindDn is null || MayKeepPassword(caller, before, settings))
        {
            return null;
        }

        return new Refusal(
            RefusalKind.Invalid, "The bind password is missing",
            "Give the password with a new bind account, and again when the servers, the domain or the CA change.");
    }

    private static Refusal? CheckNewPassword(string password, DirectorySettings settings)
    {
        if (settings.BindDn is null)
        {
            return Refusal.Invalid("The bind password", "Give the name of the bind account too.");
        }

        if (password.Length is 0 or > PasswordText.LengthMax || password.Any(char.IsControl))
        {
            return Refusal.Invalid(
                "The bind password", $"Use 1 to {PasswordText.LengthMax} characters and no control characters.");
        }

        return null;
    }

    private static bool MayKeepPassword(Caller caller, DirectorySettings? before, DirectorySettings settings)
    {
        if (before is null || before.BindDn != settings.BindDn)
        {
            return false;
        }

        if (caller.IsHost)
        {
            return true;
        }

        // An administrator who does not know the stored password must not send it to a server of their own.
        return before.Servers.SequenceEqual(settings.Servers)
            && before.Domain == settings.Domain
            && before.CaCertificates == settings.CaCertificates;
    }

    private Refusal? CheckServers(DirectorySettings settings)
    {
        foreach (var server in settings.Servers)
        {
            if (connector.RefusalOf(LdapServer.Parse(server)!) is { } reason)
            {
                return new Refusal(RefusalKind.Invalid, $"The server {server} cannot be used", reason);
            }
        }

        return null;
    }

    /// <summary>Only a dry run finds everything that would fail or stop a sync.</summary>
    private async Task<DirectoryCheck> TestSyncAsync(
        Caller caller, TenantId tenant, CancellationToken cancellationToken)
    {
        var run = await sync.RunAsync(caller, tenant, new(DryRun: true), isScheduled: false)
            .WaitAsync(cancellationToken);
        if (run.IsRefused)
        {
            return new("sync", false, $"{run.Refusal.Title}, so none could be tried. Test again later.");
        }

        var report = run.Value;
        return new("sync", report.Problem is null, DescribeDryRun(report));
    }

    private static string DescribeDryRun(SyncReport report)
    {
        if (report is { Result: SyncReport.Failed })
        {
            return $"A sync would fail. {report.Problem}";
        }

        var summary = DirectoryText.Summary(report);
        if (report.Warnings.Count > 0)
        {
            summary += " There are warnings, which a dry run of the sync lists.";
        }

        return summary;
    }

    private async Task<DirectoryCheck> TestUserAsync(
        Caller caller, TenantDirectoryRow row, string address, string password, CancellationToken cancellationToken)
    {
        var user = await lookup.FindUserAsync(caller, address, cancellationToken);
        if (user?.DirectoryKey is not { } key || user.Tenant != row.Tenant)
        {
            return new(address, false, "No user with this address has been copied from the directory. Sync first.");
        }

        if (await client.CheckPasswordAsync(row, key, password, cancellationToken) is { } refusal)
        {
            return new(address, false, refusal);
        }

        if (user.Suspended)
        {
            return new(address, false, "The directory accepts the password, but the user is suspended here.");
        }

        return new(address, true, "The directory accepts the password.");
    }

    private Task<Outcome<TenantDirectoryRow>> FindRowAsync(
        Caller caller, Permission permission, string tenant, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, permission, tenant, cancellationToken).RunAsync<TenantDirectoryRow>(async found =>
        {
            if (await store.FindAsync(found.Id, cancellationToken) is { } row)
            {
                return row;
            }

            return new Refusal(
                RefusalKind.NotFound, NoDirectory,
                $"The tenant {found.Name} has no directory. Connect one with \"mailcluster directory set\".");
        });
}
