using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Outbound.Feedback;

internal sealed record DomainReportsView(
    [property: Description("The address for rua=, or null if the host reads no reports")] string? Address,
    [property: Description("Whether p=reject would lose hardly any of the reported mail")] bool RejectIsSafe,
    string Advice,
    [property: Description("The messages in the DMARC reports of the period")] long Messages,
    long Passed,
    IReadOnlyList<ReportDayView> Days,
    [property: Description("The 500 sources with the most messages")] IReadOnlyList<ReportSourceView> Sources,
    IReadOnlyList<TlsResultView> Tls,
    [property: Description("The 50 newest reports, whatever their period")] IReadOnlyList<ArrivedReportView> Reports);

internal sealed record ReportDayView(DateOnly Day, long Messages, long Passed);

internal sealed record ReportSourceView(
    [property: Description("The IP address. Empty if it was not reported, or for the sum of small sources")]
    string Source,
    [property: Description("The domain that SPF or DKIM has proved. It often names the sending service")] string Domain,
    long Messages,
    long Passed,
    long PassedByDkim);

internal sealed record TlsResultView(
    [property: Description("pass, or a failure such as certificate-expired")] string Outcome,
    [property: Description("sts, tlsa or no-policy-found")] string Policy,
    [property: Description("The MX host of a failure, if it was reported")] string Host,
    long Sessions);

internal sealed record ArrivedReportView(
    [property: Description("dmarc, tls or unreadable")] string Kind,
    DateTimeOffset Received,
    DateTimeOffset Begins,
    string Reporter,
    [property: Description("The domain that is proved to have sent it, or null")] string? ProvedSender,
    string? Problem);

internal sealed record ComplaintView(
    string User,
    string Tenant,
    [property: Description("The complaints of the last 24 hours")] long LastDay,
    [property: Description("The same for the last 90 days")] long Total,
    [property: Description("The user's new mail for remote recipients is held")] bool Held);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(DomainReportsView))]
[JsonSerializable(typeof(Page<ComplaintView>))]
internal sealed partial class FeedbackJson : JsonSerializerContext;
