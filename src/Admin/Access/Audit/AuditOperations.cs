using System.Globalization;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.SendingLimits;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.Audit;

/// <summary>Reads the audit log. A tenant sees its own entries, and a user those about the user's mailbox.</summary>
internal sealed class AuditOperations(CallerDirectory lookup, AuditLog log)
{
    /// <summary>Lists the newest entries first. A short or empty page can still have a next one.</summary>
    public async Task<Outcome<Page<AuditView>>> ListAsync(
        Caller caller, AuditRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadMailbox) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var scope = await lookup.FindScopeAsync(caller, request.Tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (!page.TryAfterNumber(out var after))
        {
            return PageRequest.InvalidAfter;
        }

        var filter = new AuditFilter(
            scope.Value.Id, caller.Account, Given(request.Actor), Given(request.Action), Given(request.Target),
            request.Since, request.Until);
        var before = after == 0 ? long.MaxValue : after;
        var (rows, next) = await log.ListAsync(filter, before, page.Rows, cancellationToken);
        return new Page<AuditView>([.. rows.Select(View)], next?.ToString(CultureInfo.InvariantCulture));
    }

    private static string? Given(string? text) => string.IsNullOrWhiteSpace(text) ? null : text.Trim();

    private static AuditView View(AuditRow row) => new(
        row.Id, row.Time, row.Actor.Name, ((Role)row.Actor.Role).Name(), Given(row.Actor.Source), row.Action,
        row.Tenant, row.Target, row.Changes);
}
