using System.Formats.Tar;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Forwarding;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>The contents of an export.</summary>
/// <param name="User">The only user to export, or null for all users of the domains.</param>
/// <param name="Octets">The stored size of the messages when the export was requested.</param>
internal sealed record ExportPlan(
    TenantRecord Tenant, IReadOnlyList<DomainRecord> Domains, AccountRecord? User, string Format, bool HasPasswords,
    long Octets, string? Passphrase)
{
    /// <summary>The client has the messages up to this number, so their Maildir files are left empty.</summary>
    public long KnownUpTo { get; init; }

    /// <summary>A lost or erased message ends the export.</summary>
    public bool RequiresComplete { get; init; }
}

/// <summary>
/// One export that is ready to be sent as a tar archive. It holds the list of one folder in memory, as an IMAP session
/// does, and one piece of one message. Dispose of it to free its slot.
/// </summary>
internal sealed class MailExport(
    ExportPlan plan, IMailStore store, ExportStore exports, ICollectionStore collections, ISieveScripts scripts,
    SettingsStore settingsStore, DateTimeOffset started, Action release) : IDisposable
{
    public const string MediaType = "application/x-tar";

    private const int AliasesPerPage = 1000;

    private Action? _release = release;

    public long Octets => plan.Octets;

    private bool IsTenant => plan.User is null;

    /// <summary>A name for the download, in characters that are safe in every file system.</summary>
    public string FileName =>
        string.Concat((plan.User?.Address ?? plan.Tenant.Name).Take(100)
            .Select(static each => char.IsAsciiLetterOrDigit(each) || each is '@' or '.' ? each : '_')).TrimStart('.')
        + string.Create(CultureInfo.InvariantCulture, $"-{started:yyyy-MM-dd}-{plan.Format}.tar");

    /// <exception cref="StoreUnavailableException">The archive is incomplete.</exception>
    /// <exception cref="ExportGapException">The archive is incomplete.</exception>
    public async Task WriteAsync(Stream output, CancellationToken cancellationToken)
    {
        using var share = new BulkReads(plan.Tenant.Id);

        // The writer is not disposed of after a failure, because that would end the archive as if it were whole.
        var tar = new TarWriter(output, TarEntryFormat.Gnu, leaveOpen: true);
        var archive = new ExportArchive(tar, started, cancellationToken);
        var gaps = new ExportGaps(plan.RequiresComplete);
        var bodies = new ExportedBodies(store.Bodies, cancellationToken) { Gaps = gaps };
        if (IsTenant)
        {
            var roster = await settingsStore.ReadRosterAsync(plan.Tenant, cancellationToken);
            await archive.AddLinesAsync(
                ExportNames.Ids, [JsonSerializer.Serialize(roster, ExportJson.Default.TenantRoster)]);
        }

        await archive.AddFileAsync(ExportNames.Users, await TextAsync(UserRowsAsync(cancellationToken)));
        await archive.AddFileAsync(ExportNames.Aliases, await TextAsync(AliasRowsAsync(cancellationToken)));
        var key = plan.Passphrase is null ? null : ExportKey.Create(plan.Passphrase);
        var settings = new SettingsExport(settingsStore, archive, key);
        await WriteSettingsAsync(settings, cancellationToken);
        var (maildir, mbox, mailboxes) =
            (new MaildirExport(archive, bodies, plan.KnownUpTo), new MboxExport(archive, bodies), 0L);
        await archive.AddDirectoryAsync(ExportNames.Mail);
        foreach (var domain in plan.Domains)
        {
            await foreach (var user in exports.ListUsersAsync(domain, plan.User?.Id, cancellationToken))
            {
                var root = ExportNames.OfMailbox(user.LocalPart, domain.Name);
                var address = $"{user.LocalPart}@{domain.Name}";
                await WriteMailboxAsync(root, address, user.Mailbox, maildir, mbox, cancellationToken);
                await new CollectionExport(collections, archive).WriteAsync(
                    ExportNames.OfCollections(user.LocalPart, domain.Name), user.Mailbox, cancellationToken);
                await archive.AddScriptsAsync(
                    ScriptExport.OfUser(root), scripts, SieveOwner.Of(user.Mailbox), cancellationToken);
                mailboxes++;
            }
        }

        if (IsTenant)
        {
            await archive.AddScriptsAsync(
                ScriptExport.OfTenant, scripts, SieveOwner.Of(plan.Tenant.Id), cancellationToken);
        }

        var summary = new ExportSummary(plan.Format, started, mailboxes, bodies.Messages, bodies.Octets)
        {
            Lost = gaps.Lost,
            Erased = gaps.Erased,
            Missing = gaps.Named,
            Tenant = plan.Tenant.Name,
            SettingsParts = settings.Parts,
            Salt = key?.Salt,
            LeftOut =
            [
                .. ExportContents.LeftOut(IsTenant),
                .. key is not null ? settings.Unreadable
                    : [ExportContents.WithoutSecrets(ExportContents.Secrets(IsTenant))],
            ],
        };
        await archive.AddLinesAsync(
            ExportNames.Summary, [JsonSerializer.Serialize(summary, ExportJson.Default.ExportSummary)]);
        await tar.DisposeAsync();
    }

    public void Dispose() => Interlocked.Exchange(ref _release, null)?.Invoke();

    /// <summary>The byte order mark makes Excel read the file as UTF-8.</summary>
    private static async Task<Stream> TextAsync(IAsyncEnumerable<string> rows)
    {
        var text = new MemoryStream();
        text.Write(Encoding.UTF8.Preamble);
        await foreach (var row in rows)
        {
            text.Write(Encoding.UTF8.GetBytes(row));
        }

        text.Position = 0;
        return text;
    }

    private static string QuotaOf(long? octets) => octets switch
    {
        null => "",
        MailboxLimits.None => "none",
        > 0 and var size when size % (1 << 20) == 0 => FormattableString.Invariant($"{size >> 20} MiB"),
        _ => FormattableString.Invariant($"{octets} bytes"),
    };

    /// <summary>The tenant comes last, so that an import has linked the users before its directory syncs.</summary>
    private async Task WriteSettingsAsync(SettingsExport settings, CancellationToken cancellationToken)
    {
        // The tenant comes first, because the settings of domains and users name its groups.
        if (IsTenant)
        {
            await settings.AddAsync(
                new(OwnerKind.Tenant, plan.Tenant.Id.Value, plan.Tenant.Name), null, null, cancellationToken);
        }

        foreach (var domain in plan.Domains)
        {
            if (IsTenant)
            {
                await settings.AddAsync(
                    new(OwnerKind.Domain, domain.Id.Value, domain.Name), domain.Name, null, cancellationToken);
            }

            await foreach (var user in exports.ListUsersAsync(domain, plan.User?.Id, cancellationToken))
            {
                await settings.AddAsync(
                    new(OwnerKind.User, user.Mailbox.Value, $"{user.LocalPart}@{domain.Name}"), domain.Name,
                    user.LocalPart, cancellationToken);
            }
        }

        await settings.FlushAsync();
    }

    private async Task WriteMailboxAsync(
        string root, string address, MailboxId mailbox, MaildirExport maildir, MboxExport mbox,
        CancellationToken cancellationToken)
    {
        if (await store.Folders.ListAsync(mailbox, withCounts: false, cancellationToken) is not { } folders)
        {
            return;
        }

        var uniqueIds = await exports.ListForeignUniqueIdsAsync(mailbox, cancellationToken);
        var (subscribed, isMaildir) = (folders.Subscribed.ToHashSet(), plan.Format == ExportSummary.Maildir);
        foreach (var row in folders.Folders)
        {
            if (await store.Folders.LoadAsync(mailbox, row.Id, cancellationToken) is { } view)
            {
                var folder = new ExportedFolder(address, row, subscribed.Contains(row.Name), view, uniqueIds);
                await (isMaildir ? maildir.WriteAsync(root, folder) : mbox.WriteAsync(root, folder));
            }
        }

        if (isMaildir)
        {
            await maildir.WriteSubscriptionsAsync(root, folders);
        }
    }

    private async IAsyncEnumerable<string> UserRowsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return "address,password,suspended,quota,tenant,name\r\n";
        foreach (var domain in plan.Domains)
        {
            await foreach (var user in exports.ListUsersAsync(domain, plan.User?.Id, cancellationToken))
            {
                var password = !plan.HasPasswords ? null
                    : user.Password.Problem is { } problem ? throw new StoreUnavailableException(problem)
                    : user.Password.Keys is { } keys ? ScramKeysText.Write(keys)
                    : user.Password.Hash;
                yield return SpreadsheetText.Row(
                    $"{user.LocalPart}@{domain.Name}", password ?? "", user.IsSuspended ? "true" : "false",
                    QuotaOf(user.StorageOctets), plan.Tenant.Name, user.Name ?? "");
            }
        }
    }

    /// <summary>The export of one mailbox has only the user's forwarding.</summary>
    private async IAsyncEnumerable<string> AliasRowsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return "address,targets,tenant\r\n";
        if (plan.User is { } user)
        {
            if (await ForwardingOperations.FindAliasAsync(user, store.Directory, cancellationToken) is { } forwarding)
            {
                yield return RowOf(forwarding);
            }

            yield break;
        }

        foreach (var domain in plan.Domains)
        {
            for (string? after = ""; after is not null;)
            {
                var page =
                    await store.Directory.ListAliasesAsync(domain.Name, after, AliasesPerPage, cancellationToken);

                // The address of a local group has no targets of its own. It is one of the settings.
                foreach (var alias in page.Where(alias => alias.Domain == domain.Id && alias.Group?.OwnTargets != 0))
                {
                    yield return RowOf(
                        alias.Group is { } group ? alias with { Targets = alias.Targets[..group.OwnTargets] } : alias);
                }

                after = page.Length == AliasesPerPage ? page[^1].LocalPart : null;
            }
        }
    }

    private string RowOf(AliasRecord alias) =>
        SpreadsheetText.Row($"{alias.LocalPart}@{alias.DomainName}", string.Join(' ', alias.Targets), plan.Tenant.Name);
}
