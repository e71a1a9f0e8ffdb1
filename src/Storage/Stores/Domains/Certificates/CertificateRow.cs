using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Storage.Stores.Domains.Certificates;

/// <summary>Identifies the certificate of a hosted domain or of one of the host's own names.</summary>
/// <param name="Domain">The id of the domain, or 0 for a name of the host.</param>
/// <param name="Subject">The domain or the host name, in A-labels.</param>
internal readonly record struct CertificateId(long Domain, string Subject)
{
    /// <summary>Mail clients, Thunderbird, Outlook and MTA-STS senders connect to these names in a domain.</summary>
    public static readonly IReadOnlyList<string> DomainLabels = ["mail", "autoconfig", "autodiscover", "mta-sts"];

    public bool IsHost => Domain == 0;

    /// <summary>Returns the names that the certificate can have.</summary>
    public string[] Names()
    {
        var subject = Subject;
        return IsHost ? [subject] : [.. DomainLabels.Select(label => $"{label}.{subject}")];
    }
}

/// <summary>The order in which due certificates are worked on.</summary>
internal enum CertificateQueue
{
    /// <summary>An order is open, or the host has requested one. The pace of new orders does not apply.</summary>
    Open,

    /// <summary>Renewals and the host's names, which must not wait behind thousands of new domains.</summary>
    Urgent,

    First,
}

/// <summary>The result of the last DNS check of a name. The values are stored by name.</summary>
internal enum NameCheck
{
    Unchecked,
    Here,
    NoAddress,
    Elsewhere,

    /// <summary>The lookup failed.</summary>
    Unknown,

    /// <summary>A certificate file has this name.</summary>
    File,

    /// <summary>The name is also one of the host's, so it has a certificate of its own.</summary>
    Host,
}

/// <param name="Finding">Explains the result of the DNS check, unless the name points here.</param>
/// <param name="Failures">The number of validations in a row that have failed.</param>
/// <param name="Problem">The CA's reason for the last failed validation.</param>
internal sealed record NameProgress(
    string Name, NameCheck Check = NameCheck.Unchecked, string? Finding = null, int Failures = 0,
    string? Problem = null, DateTimeOffset? RetryAt = null);

/// <param name="IsAccepted">The CA has been told to validate all challenges.</param>
/// <param name="IsFinalized">The CA has received the signing request.</param>
internal sealed record OpenOrder(
    string Url, string Directory, string[] Names, string ChallengeType, DateTimeOffset Placed, bool IsAccepted = false,
    bool IsFinalized = false);

/// <summary>The CA's renewal information for the current certificate (RFC 9773).</summary>
/// <param name="NextCheck">When to read it again. Null before the first time.</param>
/// <param name="RenewAt">The time that was chosen in the CA's window. Null if the CA has given none.</param>
/// <param name="Failures">The number of temporary errors in a row.</param>
/// <param name="DueAtOnce">The number of certificates in a row whose window was open when they were issued.</param>
internal sealed record RenewalAdvice(
    DateTimeOffset? NextCheck = null, DateTimeOffset? RenewAt = null, DateTimeOffset? WindowStart = null,
    DateTimeOffset? WindowEnd = null, int Failures = 0, int DueAtOnce = 0);

/// <summary>The state of the work on one certificate. It is stored as JSON.</summary>
/// <param name="Names">Null before the first DNS check.</param>
/// <param name="Checks">The number of DNS checks in a row with the same result.</param>
/// <param name="Failures">The number of failures in a row that are not tied to one name.</param>
/// <param name="Problem">The last such failure.</param>
/// <param name="RetryAt">The end of the backoff after that failure.</param>
/// <param name="HeldUntil">The end of the CA's Retry-After.</param>
/// <param name="LastOrder">When the last order was placed, or refused by a rate limit.</param>
/// <param name="IsForced">An administrator has requested a renewal.</param>
internal sealed record CertificateProgress(
    NameProgress[]? Names = null, OpenOrder? Order = null, int Checks = 0, int Failures = 0, string? Problem = null,
    DateTimeOffset? RetryAt = null, DateTimeOffset? HeldUntil = null, DateTimeOffset? LastOrder = null,
    bool IsForced = false, RenewalAdvice? Renewal = null);

/// <param name="Directory">The directory URL of the CA that issued the certificate.</param>
internal sealed record IssuedCertificate(
    string[] Names, string Directory, DateTimeOffset NotBefore, DateTimeOffset NotAfter)
{
    /// <summary>Returns the time at which this share of the lifetime has passed.</summary>
    public DateTimeOffset At(int percent) => NotBefore + ((NotAfter - NotBefore) * (percent / 100.0));
}

/// <param name="Due">When the next step is due, or when the claim on the row expires.</param>
/// <param name="Claim">The random number of the node that works on the row, or 0.</param>
/// <param name="Requests">The number of requests to renew that no step has seen yet.</param>
internal sealed record CertificateRow(
    CertificateId Id, DateTimeOffset Due, long Claim, long Requests, CertificateProgress Progress,
    IssuedCertificate? Issued);

/// <summary>The result of one step.</summary>
/// <param name="HasProblem">The certificate is listed among those that need attention.</param>
internal sealed record CertificateStep(CertificateProgress Progress, DateTimeOffset Due, bool HasProblem = false)
{
    /// <summary>Set if the step obtained a certificate.</summary>
    public (IssuedCertificate Facts, CertificateWithKey Stored)? Obtained { get; init; }
}

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, UseStringEnumConverter = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(CertificateProgress))]
internal sealed partial class CertificateProgressJson : JsonSerializerContext;
