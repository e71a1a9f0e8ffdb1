using System.Net;
using MailCluster.Remote.Origin;
using MailCluster.Remote.SenderChecks;

namespace MailCluster.Remote.Feedback;

/// <summary>The fields that identify one row of a DMARC aggregate report (RFC 9990 §3.1.1).</summary>
/// <param name="IsWanted">The message was neither refused nor junk, for whatever reason.</param>
/// <param name="Reason">Why the policy was not applied, or empty.</param>
/// <param name="Signatures">The domain, selector and result of each DKIM signature, separated by spaces.</param>
internal sealed record DmarcFacts(
    bool IsWanted, string Source, string Disposition, bool IsDkimAligned, bool IsSpfAligned, string Reason,
    string Author, string Sender, string Spf, string[] Signatures)
{
    private const int SignaturesMax = 3;

    /// <param name="applied">What has happened to the message.</param>
    public static DmarcFacts Of(OriginReport report, IPAddress client, DmarcRequest applied)
    {
        var policy = report.Reported!;
        var passes = report.Verdicts.Any(static one => one is { Method: OriginMethod.Dmarc, Code: OriginResult.Pass });
        var spf = report.Verdicts.Last(static one => one.Method == OriginMethod.Spf);
        var sender = NameOf(ValueOf(spf, "smtp.mailfrom").Split('@')[^1]);
        var signatures = report.Verdicts.Where(static one => one.Method == OriginMethod.Dkim && !one.Properties.IsEmpty)
            .OrderBy(static one => one.Code != OriginResult.Pass)
            .Select(static one => (Domain: NameOf(ValueOf(one, "header.d")), Verdict: one)).ToList();

        // The disposition never exceeds the request, because another check may have made the message junk.
        var disposition = applied < report.Request ? applied : report.Request;
        return new(
            applied == DmarcRequest.Nothing, client.ToString(), WordOf(disposition),
            signatures.Exists(one => IsAligned(one.Verdict, one.Domain, policy.Record.IsDkimStrict)),
            IsAligned(spf, sender, policy.Record.IsSpfStrict),
            report.IsOverridden ? "trusted_forwarder" : disposition < report.Request ? "local_policy"
            : !passes && policy.Record.IsTest ? "policy_test_mode" : "",
            report.AuthorDomain, sender, WordOf(spf.Code),
            [
                .. signatures.Take(SignaturesMax).Select(static one =>
                    $"{one.Domain} {NameOf(ValueOf(one.Verdict, "header.s"))} {WordOf(one.Verdict.Code)}"),
            ]);

        bool IsAligned(OriginVerdict verdict, string name, bool isStrict) => passes && verdict.Code == OriginResult.Pass
            && (name == report.AuthorDomain || (!isStrict && QueryName.IsAtOrBelow(name, policy.Organization)));
    }

    public static string WordOf(DmarcRequest request) =>
        request == DmarcRequest.Nothing ? "none" : request.ToString().ToLowerInvariant();

    public static DmarcFacts Read(string text)
    {
        var all = text.Split('\t');
        return new(
            all[0] == "1", all[1], all[2], all[3] == "1", all[4] == "1", all[5], all[6], all[7], all[8], all[9..]);
    }

    /// <summary>Returns the stored form, in which tabs separate the values.</summary>
    public string Write() => string.Join('\t', (string[])
    [
        IsWanted ? "1" : "0", Source, Disposition, IsDkimAligned ? "1" : "0", IsSpfAligned ? "1" : "0", Reason, Author,
        Sender, Spf, .. Signatures,
    ]);

    private static string WordOf(OriginResult result) => result.ToString().ToLowerInvariant();

    /// <summary>Returns a name that is safe in the stored form and in XML, or else an empty one.</summary>
    private static string NameOf(string untrusted) => QueryName.From(untrusted) ?? "";

    private static string ValueOf(OriginVerdict verdict, string name) =>
        verdict.Properties.FirstOrDefault(property => property.Name == name).Value ?? "";
}
