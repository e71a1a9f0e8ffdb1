using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Frontend.Commands.MasterKeys;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Text;
using MailCluster.Storage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.SealedPasswords;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Terms;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Frontend.Commands.Init;

/// <summary>
/// Creates the first tenant, domain, user and DKIM keys in a store that has no domain. These are several commits, so a
/// marker file exists from before the first one until the configuration is in place. A later init that finds the marker
/// discards what the unfinished one created, unless it has been used since.
/// </summary>
internal sealed class FirstAccount(MailClusterOptions options, ServiceAccount? owner, TimeProvider time)
{
    public const string MarkerName = "mailcluster.init-unfinished";

    private readonly string _directory = Path.GetFullPath(options.Node.DataDirectory);

    private string Marker => Path.Combine(_directory, MarkerName);

    /// <returns>The domain's DKIM keys.</returns>
    public async Task<ImmutableArray<SigningKey>> CreateAsync(InitRequest request)
    {
        try
        {
            await RefuseUsedStoreAsync();
            await using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
            await using var store = await SqliteMailStore.OpenAsync(
                new SqliteStoreOptions { DataDirectory = _directory, Removed = options.Quota.Removed }, time,
                NullLoggerFactory.Instance, services.GetRequiredService<IMeterFactory>());
            await DiscardUnfinishedAsync(store);
            await EncryptAsync(store);

            // The database holds the DKIM keys, and a directory that the operator created may be open to all users.
            File.SetUnixFileMode(
                Path.Combine(_directory, DataDirectory.DatabaseName), UnixFileMode.UserRead | UnixFileMode.UserWrite);
            PrivateFile.Write(Marker, "\"mailcluster init\" did not finish. Run it again.\n");
            return await FillAsync(store, request);
        }
        catch (DataDirectoryInUseException)
        {
            throw new CommandException(ExitCode.System,
                $"A node is running on the data directory {_directory}. Stop it (systemctl stop mailcluster) and run "
                    + "init again. Nothing was changed.");
        }
        catch (Exception e) when (e is StoreOpenException or StoreUnavailableException)
        {
            throw new CommandException(ExitCode.System, e.Message);
        }
        finally
        {
            await HandOverAsync();
        }
    }

    /// <summary>Call when the configuration is in place.</summary>
    public void Finish() => File.Delete(Marker);

    /// <summary>Checks read-only first, because opening a store migrates it to this program's schema.</summary>
    private async Task RefuseUsedStoreAsync()
    {
        try
        {
            await using var found = File.Exists(Marker) ? null : SqliteInspection.Open(_directory);
            if (found is { Version: > 0 }
                && await found.ListDomainsAsync(null, 1, CancellationToken.None) is [var name])
            {
                throw InUse(name);
            }
        }
        catch (StoreOpenException)
        {
            // A process that is killed while it creates the file leaves a journal, which only a writer can roll back.
            // Any other failure is reported when the store is opened for writing.
        }
    }

    /// <summary>A key file that exists is used, because the package or an unfinished run has created it.</summary>
    private async Task EncryptAsync(SqliteMailStore store)
    {
        var file = options.Store.MasterKeyFile;
        if (file is not null && !Path.Exists(file)
            && (await store.Engine.ReadAsync(DataKeyStore.ReadAsync, CancellationToken.None)).Copies.IsEmpty)
        {
            _ = MasterKeyFiles.Create(file);
        }

        var encryption = new StoreEncryption(store.Engine, store.Secrets, null, time, NullLogger.Instance);
        await encryption.OpenAsync(file, CancellationToken.None);
        if (file is not null)
        {
            await PasswordSealing.SealNowAsync(store);
        }

        if (file is not null && owner is not null && !await owner.CanReadAsync(file)
            && !await owner.TakeOwnershipAsync([file]))
        {
            throw new CommandException(ExitCode.System, $"Could not make {owner.Name} the owner of {file}.");
        }
    }

    private async Task DiscardUnfinishedAsync(SqliteMailStore store)
    {
        var directory = store.Directory;
        var domains = await directory.ListDomainsAsync(null, 2, CancellationToken.None);
        if (domains is not [var domain, ..])
        {
            return;
        }

        if (!File.Exists(Marker) || domains.Length > 1 || await WasUsedAsync(directory, domain.Name))
        {
            throw InUse(domain.Name);
        }

        var tenant = await directory.FindTenantAsync(domain.Tenant, CancellationToken.None);
        Require(await directory.RemoveDomainAsync(domain.Name, withUsers: true, CancellationToken.None));
        if (tenant is not null)
        {
            _ = await store.Tenants.RemoveAsync(tenant.Name, CancellationToken.None);
        }
    }

    /// <summary>True if the domain has mail, aliases, or more accounts than its postmaster and one user.</summary>
    private static async Task<bool> WasUsedAsync(IDirectoryStore directory, string domain)
    {
        var accounts = await directory.ListAccountsAsync(domain, null, 3, CancellationToken.None);
        foreach (var account in accounts)
        {
            if (await directory.TotalsAsync(account.Id.Mailbox, CancellationToken.None) is { Messages: > 0 })
            {
                return true;
            }
        }

        return accounts.Length > 2
            || !(await directory.ListAliasesAsync(domain, null, 1, CancellationToken.None)).IsEmpty;
    }

    private async Task<ImmutableArray<SigningKey>> FillAsync(SqliteMailStore store, InitRequest request)
    {
        var directory = store.Directory;
        var credentials = PasswordHasher.Hash(request.Password, options.Accounts.ScramIterations);
        Require(await directory.AddDomainAsync(request.Tenant, request.Domain, CancellationToken.None));
        var added = await directory.AddAccountsAsync(
            request.Domain, [(request.User, credentials)], CancellationToken.None);
        if (added == 0)
        {
            // The postmaster's account is created with the domain.
            Require(await directory.SetKeysAsync(request.User, request.Domain, credentials, CancellationToken.None));
        }

        if (request.ExpiryDays is { } days
            && await directory.FindDomainAsync(request.Domain, CancellationToken.None) is { } created)
        {
            var expiry = new FolderExpiryStore(store.Engine);
            await expiry.SetAsync(created.Tenant, _ => new(days, days), CancellationToken.None);
        }

        // The keys sign at once. Until their records are published, receivers treat the mail as unsigned (RFC 6376
        // §6.1), which is all that it would be otherwise.
        var domain = DomainName.ToAscii(request.Domain);
        Require(await DomainRecordOperations.MakeKeysAsync(domain, store.SigningKeys, time, CancellationToken.None));
        foreach (var key in await store.SigningKeys.ListAsync(domain, CancellationToken.None))
        {
            Require(await store.SigningKeys.SetActiveAsync(domain, key.Selector, true, CancellationToken.None));
        }

        return await store.SigningKeys.ListAsync(domain, CancellationToken.None);
    }

    /// <summary>Gives the files that root created to the node's user. Other files keep their owner.</summary>
    private async Task HandOverAsync()
    {
        if (owner is not null && !await owner.TakeOwnershipAsync(
            [.. Directory.GetFiles(_directory, "mailcluster.*"), .. Directory.GetFiles(_directory, "store.position*")]))
        {
            throw new CommandException(ExitCode.System,
                $"Could not make {owner.Name} the owner of the store in {_directory}. Run init again as that user.");
        }
    }

    private CommandException InUse(string domain) => new(ExitCode.Refused,
        $"The data directory {_directory} already has a store with the domain {domain}, and init never overwrites "
            + "one. Name an empty directory with --data, or add to this store with \"mailcluster domain add\".");

    private void Require(DirectoryChange change)
    {
        if (change != DirectoryChange.Done)
        {
            throw new CommandException(ExitCode.Refused,
                $"The store in {_directory} refused a change ({change}). Name an empty directory with --data.");
        }
    }
}
