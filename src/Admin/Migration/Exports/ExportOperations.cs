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

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user
            || await store.Directory.FindTenantAsync(user.Tenant, cancellationToken) is not { } tenant)
        {
            return Refusal.NotFound("mailbox", address);
        }

        var plan = new ExportPlan(
            tenant, [new(user.Domain, user.Tenant, user.DomainName)], user, FormatOf(request),
            request.Passwords == true, await store.Quotas.UsedOctetsAsync(user.Id.Mailbox, cancellationToken),
            passphrase) { KnownUpTo = request.KnownUpTo ?? 0 };
        using var audit = caller.Audit("mailbox.export", user);
        return await StartAsync(caller, plan, audit, cancellationToken);
    }

    public Task<Outcome<MailExport>> OfTenantAsync(
        Caller caller, string name, ExportRequest request, string? passphrase, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken)
        .Validate(() => request.KnownUpTo is null ? Check(caller, request, passphrase)
            : Refusal.Invalid("\"knownUpTo\"", "Use it for one mailbox, because each numbers its own messages."))
        .RunAsync<MailExport>(async tenant =>
        {
            var plan = new ExportPlan(
                new(tenant.Id, tenant.Name), await exports.ListDomainsAsync(tenant.Id, cancellationToken), null,
                FormatOf(request), request.Passwords == true,
                await store.Quotas.UsedByTenantAsync(tenant.Id, cancellationToken), passphrase);
            using var audit = caller.Audit("tenant.export", tenant.Id, tenant.Name);
            return await StartAsync(caller, plan, audit, cancellationToken);
        });

    private static string FormatOf(ExportRequest request) =>
        request.Format?.ToLowerInvariant() ?? ExportSummary.Maildir;

    /// <summary>A hash can be cracked, and the password may be used elsewhere, so only the host gets hashes.</summary>
    private static Refusal? Check(Caller caller, ExportRequest request, string? passphrase) =>
        FormatOf(request) is not (ExportSummary.Maildir or ExportSummary.Mbox)
            ? Refusal.Invalid("\"format\"", "Use maildir or mbox.")
        : passphrase is not null && !ExportKey.IsValid(passphrase) ? Refusal.Invalid(
            "The passphrase",
            $"Use {ExportKey.PassphraseLengthMin} to {ExportKey.PassphraseLengthMax} characters on one line.")
        : request.Passwords == true || passphrase is not null ? caller.Require(Permission.ChangeHost) : null;

    private async Task<ExportPreview> PreviewAsync(
        TenantId tenant, AccountId? user, CancellationToken cancellationToken)
    {
        using var share = new BulkReads(tenant);
        var (mailboxes, messages, octets) = await exports.CountAsync(tenant, user, cancellationToken);
        return new(
            mailboxes, messages, octets, ExportContents.Included(user is null), ExportContents.Secrets(user is null),
            ExportContents.LeftOut(user is null));
    }

    private async Task<Outcome<MailExport>> StartAsync(
        Caller caller, ExportPlan plan, AuditScope audit, CancellationToken cancellationToken)
    {
        var locked = plan.User is not { } user ? await locks.FindLockedUserAsync(plan.Tenant.Id, cancellationToken)
            : user.IsLocked ? user.Address : null;
        if (caller.RequireUnlocked(locked) is { } refusal)
        {
            return refusal;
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
