using System.Net;
using System.Text;
using MailCluster.Remote.Dns;
using MailCluster.Remote.SenderChecks;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Origin;

/// <param name="Domain">The domain whose SPF record is evaluated.</param>
/// <param name="Sender">The sender's full address, for macro expansion.</param>
/// <param name="Receiver">This server's name, which an explanation text can refer to.</param>
public sealed record SpfQuestion(IPAddress Client, string Domain, string Sender, string HeloName, string Receiver)
{
    /// <summary>Creates the check of the HELO identity (RFC 7208 §2.3).</summary>
    public static SpfQuestion OfHelo(IPAddress client, string heloName, string receiver) =>
        new(client, heloName, "postmaster@" + heloName, heloName, receiver);

    /// <summary>
    /// Creates the check of the MAIL FROM identity. The null sender is checked as postmaster at the HELO name (RFC 7208
    /// §2.4).
    /// </summary>
    public static SpfQuestion OfMailFrom(IPAddress client, string reversePath, string heloName, string receiver)
    {
        var at = reversePath.LastIndexOf('@');
        return reversePath.Length == 0 ? OfHelo(client, heloName, receiver)
            : at < 0 ? new(client, reversePath, "postmaster@" + reversePath, heloName, receiver)
            : new(
                client, reversePath[(at + 1)..], at == 0 ? "postmaster" + reversePath : reversePath, heloName,
                receiver);
    }
}

/// <param name="Domain">The domain that was checked, with A-labels if it is a valid name.</param>
/// <param name="Reason">The term that matched, or a description of the error.</param>
/// <param name="Explanation">
/// For a Fail result, the domain's explanation for the client (§6.2). It is untrusted text.
/// </param>
public sealed record SpfVerdict(OriginResult Code, string Domain, string Reason, string? Explanation);

/// <summary>Sender Policy Framework: check_host() of RFC 7208 §4.</summary>
public sealed class SpfCheck(IDnsLookup dns, TimeProvider time)
{
    /// <summary>Uses only <see cref="IDnsLookup"/>, for at most 10 terms with at most 11 queries each.</summary>
    public ValueTask<SpfVerdict> CheckAsync(SpfQuestion question, CancellationToken cancellationToken) =>
        CheckAsync(question, SpfScope.Spf, cancellationToken);

    internal async ValueTask<SpfVerdict> CheckAsync(
        SpfQuestion question, SpfScope scope, CancellationToken cancellationToken)
    {
        var client = question.Client.IsIPv4MappedToIPv6 ? question.Client.MapToIPv4() : question.Client;
        var evaluation = new SpfEvaluation(
            dns, question with { Client = client, Sender = WithALabels(question.Sender) }, scope, time.GetUtcNow(),
            cancellationToken);
        var outcome = await evaluation.CheckHostAsync(question.Domain).ConfigureAwait(false);
        var explanation = outcome.Code == OriginResult.Fail
            ? await evaluation.ExplainAsync(outcome).ConfigureAwait(false) : null;
        return new(
            outcome.Code, QueryName.From(question.Domain) ?? question.Domain, outcome.Reason, explanation);
    }

    /// <summary>
    /// Converts the sender's domain to A-labels, which macro expansion also requires (RFC 7208 §4.3).
    /// </summary>
    private static string WithALabels(string sender)
    {
        var domainAt = sender.LastIndexOf('@') + 1;
        return Ascii.IsValid(sender.AsSpan(domainAt))
            ? sender : sender[..domainAt] + DomainName.ToAscii(sender[domainAt..]);
    }
}
