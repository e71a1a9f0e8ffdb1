using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Migration.Settings;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>
/// Exports a mailbox or a tenant. An export reveals mail, so it needs the permission to change what it contains, which
/// the help desk and read-only tokens lack, and it is recorded in the audit log.
/// </summary>
internal sealed class ExportOperations(
    CallerDirectory lookup, IMailStore store, ExportStore exports, ICollectionStore collections, AuditLog auditLog,
    ISieveScripts scripts, SettingsStore settings, HostLockStore locks, TimeProvider time)
{
    private readonly ExportSlots _slots = new();

    public Task<Outcome<ExportPreview>> PreviewMailboxAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancellationToken).RunAsync<ExportPreview>(
            async user => await PreviewAsync(user.Tenant, user.Id, cancellationToken));

    public Task<Outcome<ExportPreview>> PreviewTenantAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync<ExportPreview>(
            async tenant => await PreviewAsync(tenant.Id, null, cancellationToken));

    /// <param name="passphrase">Encrypts the secrets. If null, they are left out.</param>
    public async Task<Outcome<MailExport>> OfMailboxAsync(
        Caller caller, string address, ExportRequest request, string? passphrase, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeMailbox) ?? Check(caller, request, passphrase)) is { } refusal)
        {
            return refusal;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user)
        {
            return Refusal.NotFound("mailbox", address);
        }

        if (await store.Directory.FindTenantAsync(user.Tenant, cancellationToken) is not { } tenant)
        {
            return Refusal.NotFound("mailbox", address);
        }

        var octets = await store.Quotas.UsedOctetsAsync(user.Id.Mailbox, cancellationToken);
        var plan = new ExportPlan(
            tenant, [new(user.Domain, user.Tenant, user.DomainName)], user, FormatOf(request),
            request.Passwords == true, octets, passphrase)
        {
            KnownUpTo = request.KnownUpTo ?? 0,
            RequiresComplete = request.RequireComplete == true,
        };
        using var audit = caller.Audit("mailbox.export", user);
        return await StartAsync(caller, plan, audit, cancellationToken);
    }

    public Task<Outcome<MailExport>> OfTenantAsync(
        Caller caller, string name, ExportRequest request, string? passphrase, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken)
        .Validate(() => CheckForTenant(caller, request, passphrase))
        .RunAsync<MailExport>(async tenant =>
        {
            var domains = await exports.ListDomainsAsync(tenant.Id, cancellationToken);
            var octets = await store.Quotas.UsedByTenantAsync(tenant.Id, cancellationToken);
            var plan = new ExportPlan(
                new(tenant.Id, tenant.Name), domains, null, FormatOf(request), request.Passwords == true, octets,
                passphrase)
            {
                RequiresComplete = request.RequireComplete == true,
            };
            using var audit = caller.Audit("tenant.export", tenant.Id, tenant.Name);
            return await StartAsync(caller, plan, audit, cancellationToken);
        });

    private static string FormatOf(ExportRequest request) =>
        request.Format?.ToLowerInvariant() ?? ExportSummary.Maildir;

    private static Refusal? CheckForTenant(Caller caller, ExportRequest request, string? passphrase)
    {
        if (request.KnownUpTo is not null)
        {
            return Refusal.Invalid("\"knownUpTo\"", "Use it for one mailbox, because each numbers its own messages.");
        }

        return Check(caller, request, passphrase);
    }

    private static Refusal? Check(Caller caller, ExportRequest request, string? passphrase)
    {
        if (FormatOf(request) is not (ExportSummary.Maildir or ExportSummary.Mbox))
        {
            return Refusal.Invalid("\"format\"", "Use maildir or mbox.");
        }

        if (passphrase is not null && !ExportKey.IsValid(passphrase))
        {
            return Refusal.Invalid(
                "The passphrase",
                $"Use {ExportKey.PassphraseLengthMin} to {ExportKey.PassphraseLengthMax} characters on one line.");
        }

        // A hash can be cracked, and the password may be used elsewhere, so only the host gets hashes.
        var revealsSecrets = request.Passwords == true || passphrase is not null;
        return revealsSecrets ? caller.Require(Permission.ChangeHost) : null;
    }

    private async Task<ExportPreview> PreviewAsync(
        TenantId tenant, AccountId? user, CancellationToken cancellationToken)
    {
        using var share = new BulkReads(tenant);
        var (mailboxes, messages, octets) = await exports.CountAsync(tenant, user, cancellationToken);
        return new(
            mailboxes, messages, octets, ExportContents.Included(user is null), ExportContents.Secrets(user is null),
            ExportContents.LeftOut(user is null));
    }

    private async Task<Refusal?> RequireUnlockedAsync(
        Caller caller, ExportPlan plan, CancellationToken cancellationToken)
    {
        if (plan.User is { } user)
        {
            return caller.RequireUnlocked(user);
        }

        var locked = await locks.FindLockedUserAsync(plan.Tenant.Id, cancellationToken);
        return caller.RequireUnlocked(locked);
    }

    /// <summary>Once the download has begun, a loss can only break it off. A known loss gets a proper answer.</summary>
    private async Task<Refusal?> RefuseLossesAsync(ExportPlan plan, CancellationToken cancellationToken)
    {
        var lost = await exports.CountLostAsync(plan.Tenant.Id, plan.User?.Id, cancellationToken);
        return lost == 0 ? null : Refusal.Conflict(
            "The export would be incomplete",
            "Some messages are lost. Ask the host to repair them, or export them as notices.");
    }

    private async Task<Outcome<MailExport>> StartAsync(
        Caller caller, ExportPlan plan, AuditScope audit, CancellationToken cancellationToken)
    {
        if (await RequireUnlockedAsync(caller, plan, cancellationToken) is { } refusal)
        {
            return refusal;
        }

        if (plan.RequiresComplete && await RefuseLossesAsync(plan, cancellationToken) is { } incomplete)
        {
            return incomplete;
        }

        if (!_slots.TryTake(caller.Tenant))
        {
            return new Refusal(RefusalKind.Busy, "Too many exports", "Try again when another export has finished.");
        }

        var export = new MailExport(
            plan, store, exports, collections, scripts, settings, time.GetUtcNow(),
            () => _slots.Release(caller.Tenant));
        try
        {
            await auditLog.RecordAsync(
                audit.Set("format", null, plan.Format).Set("passwords", null, plan.HasPasswords)
                    .Set("secrets", null, plan.Passphrase is not null),
                cancellationToken);
            return export;
        }
        catch
        {
            export.Dispose();
            throw;
        }
    }
}
