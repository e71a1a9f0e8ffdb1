using System.Net.Security;
using MailCluster.Actors.Accounts;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Sasl;

/// <summary>
/// Runs NTLM and GSSAPI operations on dedicated threads with a bounded queue. If the queue is full, the login gets a
/// temporary failure (454 4.7.0 in SMTP).
/// </summary>
internal sealed class SecurityContexts(SaslOffer offer, ILogger<SecurityContexts> log) : IDisposable
{
    /// <summary>
    /// A token takes under a millisecond. With two threads, one blocked read does not stop all logins.
    /// </summary>
    private const int Threads = 2;

    /// <summary>About a tenth of a second's work.</summary>
    private const int QueueMax = 512;

    private readonly WorkLane _lane = new("security context", Threads, QueueMax);

    /// <exception cref="OperationCanceledException">The node is shutting down.</exception>
    public async ValueTask<SaslAnswer> AskAsync(string protocol, SaslStep.Question question, ContextSlot slot)
    {
        var answer = _lane.TryRun(() => question switch
        {
            SaslStep.AcceptToken accept => Accept(protocol, accept, slot),
            SaslStep.Wrap wrap => slot.Current.Wrap(wrap.Octets.Span),
            SaslStep.Unwrap unwrap => slot.Current.Unwrap(unwrap.Token.Span),
            _ => throw new System.Diagnostics.UnreachableException(),
        });
        return answer is null ? new SaslAnswer.Unavailable() : await answer.ConfigureAwait(false);
    }

    public void Dispose() => _lane.Dispose();

    private SaslAnswer Accept(string protocol, SaslStep.AcceptToken accept, ContextSlot slot)
    {
        if (accept is { Package: SaslPackage.Ntlm, IsFirst: true } && offer.NtlmUsers?.TryRefresh() == false)
        {
            return new SaslAnswer.Unavailable();
        }

        var context = accept.IsFirst ? slot.Open(accept.Package) : slot.Current;
        var answer = context.Accept(accept.Token.Span, out var status);
        if (status is not (NegotiateAuthenticationStatusCode.Completed
            or NegotiateAuthenticationStatusCode.ContinueNeeded))
        {
            SaslLog.TokenRefused(log, protocol, accept.Package, status);
        }

        return answer;
    }
}
