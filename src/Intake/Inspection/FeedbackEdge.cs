using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Feedback;
using MailCluster.Remote.Feedback;
using MailCluster.Remote.Origin;
using MailCluster.Remote.Routing;

namespace MailCluster.Intake.Inspection;

/// <summary>The entry point of the intake to reports. Each part is created when it is first needed.</summary>
internal sealed partial class FeedbackEdge(ReportOptions options, IServiceProvider services)
{
    /// <summary>Null if the host reads no reports.</summary>
    public ReportInspector? Reader => options.Reads ? field ??= services.GetRequiredService<ReportInspector>() : null;

    [GeneratedRegex(@"(?im)^Subject:\s*.{0,40}Report[ _]Domain", RegexOptions.CultureInvariant)]
    private static partial Regex ReportSubject { get; }

    private ReportCounts Counts => field ??= services.GetRequiredService<ReportCounts>();

    /// <summary>Whether the subject has the form of RFC 7489 §7.2.1.1 and RFC 8460 §5.3.</summary>
    public static bool HasReportSubject(ReadOnlySpan<byte> head) =>
        ReportSubject.IsMatch(Encoding.Latin1.GetString(head[..Math.Max(head.IndexOf("\r\n\r\n"u8), 0)]));

    /// <summary>
    /// Counts a message for the DMARC report to its author's domain. Bounces and reports are not counted, so that two
    /// hosts do not report on each other's reports forever.
    /// </summary>
    public void Count(ArrivedMessage message, InspectionOutcome outcome, ReadOnlySpan<byte> head)
    {
        if (!options.SendsDmarc || message.Findings is not { Origin.Reported: not null } findings
            || message.Envelope.From.IsNull || ReportInspector.AppliesTo(message.Envelope)
            || HasReportSubject(head)
            || (outcome.Envelope is null && outcome.Refusal?.Code is not >= 500))
        {
            return;
        }

        var isJunk = findings.Sorted?.Copies.All(static copies => copies.IsJunk) ?? findings.JunkReason is not null;
        var applied = outcome.Envelope is null ? DmarcRequest.Reject
            : isJunk ? DmarcRequest.Quarantine : DmarcRequest.Nothing;
        Counts.Add(
            ReportKind.Dmarc, findings.Origin.Reported.Domain,
            DmarcFacts.Of(findings.Origin, SpecialNetworks.Plain(message.Client.Address), applied).Write());
    }
}
