using System.Net;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;
using MailCluster.Remote.Smtp;

namespace MailCluster.Remote.Feedback;

/// <summary>The policy under which a domain's MX host is contacted, for TLS reports (RFC 8460 §4.4).</summary>
/// <param name="Type">"sts", "tlsa" or "no-policy-found".</param>
/// <param name="Lines">The policy's lines, separated by line feeds.</param>
internal sealed record TlsPolicy(string Domain, string Type, string Lines)
{
    /// <summary>A longer policy is reported without its lines.</summary>
    private const int LengthMax = 1000;

    /// <summary>Set for MTA-STS in testing mode, whose failures are reported but do not stop mail.</summary>
    public StsPolicy? Tested { get; private init; }

    public static TlsPolicy Of(string domain, TlsDemand demand, StsPolicy? sts)
    {
        var (type, lines) = demand is TlsDemand.Dane dane ? ("tlsa", string.Join('\n', dane.Records.Select(TextOf)))
            : sts is null ? ("no-policy-found", "") : ("sts", sts.ToText());
        return new(domain, type, lines.Length > LengthMax ? "" : lines)
        {
            Tested = type == "sts" && sts!.Mode == StsMode.Testing ? sts : null,
        };
    }

    private static string TextOf(TlsaRecord record) => FormattableString.Invariant(
        $"{record.Usage} {record.Selector} {record.MatchingType} {Convert.ToHexString(record.Association.Span)}");
}

/// <summary>The fields that identify one row of a TLS report.</summary>
/// <param name="Failure">A result type of RFC 8460 §4.3, or empty for a success.</param>
/// <param name="Source">Our address in a failed session. The counts of 0.7.0 have none.</param>
internal sealed record TlsSession(
    string Type, string Lines, string Failure, string Host, string Address, string Source = "")
{
    /// <summary>Judges an attempt to connect. Returns null if it failed before TLS could be tried.</summary>
    public static TlsSession? Of(RemoteHost host, IPAddress address, RemoteConnection connection, HostFault? fault)
    {
        var policy = host.Reported!;
        var failure = fault switch
        {
            null when !connection.IsEncrypted => "starttls-not-supported",
            null when policy.Tested is { } tested =>
                connection.CertificateProblem ?? (tested.Names(host.Name) ? "" : "certificate-host-mismatch"),
            null => "",
            { Reason: HostFailure.Certificate } => connection.CertificateProblem ?? "validation-failure",
            { Reason: HostFailure.Tls } =>
                fault == HostFault.NoTls || fault.Reply.Code != 0 ? "starttls-not-supported" : "validation-failure",
            _ => null,
        };
        return failure is null ? null : failure is "" ? new(policy.Type, policy.Lines, "", "", "")
            : new(policy.Type, policy.Lines, failure, host.Name, address.ToString(), $"{connection.LocalAddress}");
    }

    public static TlsSession Read(string text)
    {
        var all = text.Split('\t');
        return new(all[0], all[1], all[2], all[3], all[4], all.ElementAtOrDefault(5) ?? "");
    }

    /// <summary>Returns the stored form, in which tabs separate the values.</summary>
    public string Write() => string.Join('\t', Type, Lines, Failure, Host, Address, Source);
}
