using System.Globalization;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Outbound.Feedback;

namespace MailCluster.Admin.Outbound.Feedback;

/// <summary>Shows the reports about a domain and the complaints about users, and ends a hold for complaints.</summary>
internal sealed class FeedbackOperations(
    CallerDirectory lookup, ReportOptions options, ReportStore reports, ComplaintStore complaints, TimeProvider time)
{
    public const int DefaultDays = 30;

    /// <summary>Reports expire by their arrival, so an old one can be shown too.</summary>
    private const int DaysMax = 20_000;

    public Task<Outcome<DomainReportsView>> ShowReportsAsync(
        Caller caller, string name, int? days, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, name, cancellationToken)
            .Validate(() => days is < 1 or > DaysMax ? Refusal.Invalid("\"days\"", $"Use 1 to {DaysMax}.") : null)
            .RunAsync<DomainReportsView>(async domain =>
            {
                var today = new DateTimeOffset(time.GetUtcNow().UtcDateTime.Date);
                var since = today.AddDays(-(days ?? DefaultDays));
                return View(domain, await reports.SumAsync(domain, since, cancellationToken));
            });

    public async Task<Outcome<Page<ComplaintView>>> ListComplaintsAsync(
        Caller caller, string? tenant, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (!page.TryAfterNumber(out var after))
        {
            return PageRequest.InvalidAfter;
        }

        var now = time.GetUtcNow();
        var sums = await complaints.ListAsync(scope.Value.Id, after, page.RowsToRead, now, cancellationToken);
        return page.Of(
            sums,
            sum => new ComplaintView(
                sum.User, sum.Tenant, sum.LastDay, sum.All, sum.IsHeld && options.HoldAfter is not null),
            static sum => sum.Account.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Only the host may end a hold, because it protects the host's reputation.</summary>
    public Task<Refusal?> ReleaseAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeHost, address, cancellationToken).RunAsync(async user =>
        {
            using var audit = caller.Audit("complaint.release", user);
            var wasHeld = await complaints.ReleaseAsync(user.Id, time.GetUtcNow(), cancellationToken);
            if (!wasHeld)
            {
                return Refusal.Conflict("There is no hold", $"The mail of {user.Address} is not held for complaints.");
            }

            return null;
        });

    private static string? NullIfEmpty(string text) => text is "" ? null : text;

    private static DateOnly DayOf(DmarcSum sum) =>
        DateOnly.FromDateTime(DateTime.UnixEpoch).AddDays(int.Parse(sum.Key, CultureInfo.InvariantCulture));

    private DomainReportsView View(DomainRecord domain, ReportSums sums)
    {
        var (isSafe, advice) = RejectAdvice.Of(sums);
        var address = options.Reads ? $"{ReportOptions.LocalPart}@{DomainName.ToAscii(domain.Name)}" : null;
        var days = sums.Days.OrderBy(DayOf)
            .Select(static day => new ReportDayView(DayOf(day), day.Messages, day.Passed));
        var sources = sums.Sources.Select(static one =>
            new ReportSourceView(one.Source, one.Name, one.Messages, one.Passed, one.PassedByDkim));
        var tls = sums.Tls.Select(static row => new TlsResultView(row.Outcome, row.Name, row.Source, row.Total));
        var newest = sums.Newest.Select(static one => new ArrivedReportView(
            one.Kind.ToString().ToLowerInvariant(), one.Received, one.Begins, one.Reporter,
            NullIfEmpty(one.Signer), NullIfEmpty(one.Problem)));
        return new(
            address, isSafe, advice, sums.Days.Sum(static day => day.Messages), sums.Days.Sum(static day => day.Passed),
            [.. days], [.. sources], [.. tls], [.. newest]);
    }
}
