using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores;

namespace MailCluster.Admin.Exports;

/// <summary>
/// Exports a mailbox or a tenant. An export reveals mail, so it needs the permission to change what it contains, which
/// the help desk and read-only tokens lack, and it is recorded in the audit log.
/// </summary>
internal sealed class ExportOperations(
    CallerDirectory lookup, IMailStore store, ExportStore exports, ICollectionStore collections, AuditLog auditLog,
    ISieveScripts scripts, TimeProvider time)
{
    private readonly ExportSlots _slots = new();

    public async Task<Outcome<MailExport>> OfMailboxAsync(
        Caller caller, string address, ExportRequest request, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeMailbox) ?? Check(caller, request)) is { } refusal)
        {
            return refusal;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user
            || await store.Directory.FindTenantAsync(user.Tenant, cancellationToken) is not { } tenant)
        {
            return Refusal.NotFound("mailbox", address);
        }

        var plan = new ExportPlan(
            tenant.Name, [new(user.Domain, user.Tenant, user.DomainName)], user, FormatOf(request),
            request.Passwords == true, await store.Quotas.UsedOctetsAsync(user.Id.Mailbox, cancellationToken));
        using var audit = caller.Audit("mailbox.export", user);
        return await StartAsync(caller, plan, audit, cancellationToken);
    }

    public Task<Outcome<MailExport>> OfTenantAsync(
        Caller caller, string name, ExportRequest request, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).Validate(() => Check(caller, request))
        .RunAsync<MailExport>(async tenant =>
        {
            var plan = new ExportPlan(
                tenant.Name, await exports.ListDomainsAsync(tenant.Id, cancellationToken), null, FormatOf(request),
                request.Passwords == true, await store.Quotas.UsedByTenantAsync(tenant.Id, cancellationToken));
            using var audit = caller.Audit("tenant.export", tenant.Id, tenant.Name);
            return await StartAsync(caller, plan, audit, cancellationToken);
        });

    private static string FormatOf(ExportRequest request) =>
        request.Format?.ToLowerInvariant() ?? ExportSummary.Maildir;

    /// <summary>A hash can be cracked, and the password may be used elsewhere, so only the host gets hashes.</summary>
    private static Refusal? Check(Caller caller, ExportRequest request) =>
        FormatOf(request) is not (ExportSummary.Maildir or ExportSummary.Mbox)
            ? Refusal.Invalid("\"format\"", "Use maildir or mbox.")
            : request.Passwords == true ? caller.Require(Permission.ChangeHost) : null;

    private async Task<Outcome<MailExport>> StartAsync(
        Caller caller, ExportPlan plan, AuditScope audit, CancellationToken cancellationToken)
    {
        if (!_slots.TryTake(caller.Tenant))
        {
            return new Refusal(RefusalKind.Busy, "Too many exports", "Try again when another export has finished.");
        }

        var export = new MailExport(
            plan, store, exports, collections, scripts, time.GetUtcNow(), () => _slots.Release(caller.Tenant));
        try
        {
            await auditLog.RecordAsync(
                audit.Set("format", null, plan.Format).Set("passwords", null, plan.HasPasswords), cancellationToken);
            return export;
        }
        catch
        {
            export.Dispose();
            throw;
        }
    }
}
