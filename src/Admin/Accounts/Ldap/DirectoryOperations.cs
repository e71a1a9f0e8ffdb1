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
        return new DirectoryView(
            row.TenantName, DirectorySettings.Parse(row.Settings),
            await store.CountUsersAsync(row.Tenant, cancellationToken), row.ClaimedUntil > time.GetUtcNow(),
            row.NextSync, row.LastSuccess,
            row.Report is null ? null : JsonSerializer.Deserialize(row.Report, DirectoryJson.Default.SyncReport));
    }

    public Task<Outcome<DirectoryView>> SetAsync(
        Caller caller, string tenant, DirectoryRequest request, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, tenant, cancellationToken).RunAsync<DirectoryView>(async found =>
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
            if ((CheckServers(settings) ?? CheckPassword(caller, request.BindPassword, before, settings))
                is { } refusal)
            {
                return refusal;
            }

            // The key may also be in the certificate's own text.
            var keyText = string.IsNullOrWhiteSpace(request.ClientKey) ? null : request.ClientKey;
            var key = settings.ClientCertificate is not { } certificate ? null
                : DirectoryRequestRules.KeyOf(certificate, keyText ?? request.ClientCertificate ?? "") is { } pem
                    ? secrets.ProtectText(SecretColumns.DirectoryClientKey, pem)
                : keyText is null && certificate == before?.ClientCertificate ? row?.ClientKey : null;
            if (key is null && (settings.ClientCertificate ?? keyText) is not null)
            {
                return Refusal.Invalid(
                    "The client key",
                    "Give the client certificate together with its own key, in PEM and not encrypted.");
            }

            var password = request.BindPassword is { } given
                ? secrets.ProtectText(SecretColumns.DirectoryPassword, given)
                : settings.BindDn is null ? null : row?.BindPassword;
            using var audit = caller.Audit("directory.set", found.Id, found.Name);
            var old = before is null ? [] : DirectoryText.Settings(before).ToDictionary();
            foreach (var (name, value) in DirectoryText.Settings(settings))
            {
                _ = audit.Set(name.ToLowerInvariant(), old.GetValueOrDefault(name), value);
            }

            _ = audit.Set("bind password", null, request.BindPassword is null ? null : "changed");
            _ = await store.SetAsync(
                found.Id, JsonSerializer.Serialize(settings, DirectoryJson.Default.DirectorySettings), password, key,
                settings.Interval, cancellationToken);
            return await FindAsync(caller, tenant, cancellationToken);
        });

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
        return found.IsRefused ? found.Refusal
            : await sync.RunAsync(caller, found.Value.Tenant, request, isScheduled: false).WaitAsync(cancellationToken);
    }

    private static Refusal? CheckPassword(
        Caller caller, string? password, DirectorySettings? before, DirectorySettings settings)
    {
        if (password is not null)
        {
            return settings.BindDn is null
                ? Refusal.Invalid("The bind password", "Give the name of the bind account too.")
                : password.Length is 0 or > PasswordText.LengthMax || password.Any(char.IsControl)
                    ? Refusal.Invalid(
                        "The bind password", $"Use 1 to {PasswordText.LengthMax} characters and no control characters.")
                : null;
        }

        // Otherwise an administrator who does not know the stored password could send it to a server of their own.
        var isKept = before is not null && before.BindDn == settings.BindDn && (caller.IsHost
            || (before.Servers.SequenceEqual(settings.Servers) && before.Domain == settings.Domain
                && before.CaCertificates == settings.CaCertificates));
        return settings.BindDn is null || isKept ? null : new Refusal(
            RefusalKind.Invalid, "The bind password is missing",
            "Give the password with a new bind account, and again when the servers, the domain or the CA change.");
    }

    private Refusal? CheckServers(DirectorySettings settings) => settings.Servers
        .Select(server => connector.RefusalOf(LdapServer.Parse(server)!) is { } reason
            ? new Refusal(RefusalKind.Invalid, $"The server {server} cannot be used", reason) : null)
        .FirstOrDefault(static refusal => refusal is not null);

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
        return new("sync", report.Problem is null, report is { Result: SyncReport.Failed }
            ? $"A sync would fail. {report.Problem}"
            : DirectoryText.Summary(report)
                + (report.Warnings.Count > 0 ? " There are warnings, which a dry run of the sync lists." : ""));
    }

    private async Task<DirectoryCheck> TestUserAsync(
        Caller caller, TenantDirectoryRow row, string address, string password, CancellationToken cancellationToken)
    {
        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { DirectoryKey: { } key } user
            || user.Tenant != row.Tenant)
        {
            return new(address, false, "No user with this address has been copied from the directory. Sync first.");
        }

        var refusal = await client.CheckPasswordAsync(row, key, password, cancellationToken)
            ?? (user.Suspended ? "The directory accepts the password, but the user is suspended here." : null);
        return new(address, refusal is null, refusal ?? "The directory accepts the password.");
    }

    private Task<Outcome<TenantDirectoryRow>> FindRowAsync(
        Caller caller, Permission permission, string tenant, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, permission, tenant, cancellationToken).RunAsync<TenantDirectoryRow>(async found =>
        {
            return await store.FindAsync(found.Id, cancellationToken) is { } row ? row : new Refusal(
                RefusalKind.NotFound, NoDirectory,
                $"The tenant {found.Name} has no directory. Connect one with \"mailcluster directory set\".");
        });
}
