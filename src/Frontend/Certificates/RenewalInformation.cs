using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Acme;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>
/// Asks the CA when to renew a certificate (RFC 9773). A failure changes no time, so it never stops a renewal.
/// </summary>
internal sealed class RenewalInformation(
    AcmeHttp http, CertificateStore store, AcmeSettings settings, TimeProvider time, ILogger<RenewalInformation> log)
{
    private const int QuickTriesMax = 3;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    /// <summary>RFC 9773 §4.3.3.</summary>
    private static readonly TimeSpan UsualInterval = TimeSpan.FromHours(6);

    private static readonly TimeSpan DirectoryLifetime = TimeSpan.FromHours(1);

    private Offer? _offer;

    /// <summary>Returns the id of RFC 9773 §4.1, or null if the certificate has no authority key identifier.</summary>
    public static string? IdOf(string pem)
    {
        try
        {
            using var leaf = X509Certificate2.CreateFromPem(pem);
            return leaf.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier
                is { } key
                ? $"{Base64Url.EncodeToString(key.Span)}.{Base64Url.EncodeToString(leaf.SerialNumberBytes.Span)}"
                : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    /// <summary>Returns the id of the row's certificate, if this CA has issued it and it has not expired.</summary>
    public async Task<string?> FindIdAsync(CertificateRow row, CancellationToken cancellationToken) =>
        row.Issued is { } issued && issued.Directory == settings.Authority.Directory
        && time.GetUtcNow() < issued.NotAfter && await store.FindChainAsync(row.Id, cancellationToken) is { } chain
            ? IdOf(chain) : null;

    /// <summary>Reads the information again if that is due.</summary>
    public async Task<CertificateProgress> RefreshAsync(
        CertificateRow row, CertificateProgress progress, CancellationToken cancellationToken)
    {
        var (old, now) = (progress.Renewal ?? new(), time.GetUtcNow());
        if (old.NextCheck > now || await FindIdAsync(row, cancellationToken) is not { } id)
        {
            return progress;
        }

        try
        {
            if (await FindUrlAsync(cancellationToken) is not { } url)
            {
                return progress with { Renewal = null };
            }

            var response = await http.SendAsync(HttpMethod.Get, $"{url.TrimEnd('/')}/{id}", null, cancellationToken);
            var reply = response.IsSuccess
                ? response.As(AcmeJson.Default.AcmeRenewalInfo) : throw response.ToException();
            if (reply.Value.SuggestedWindow is var (start, end) && end <= start)
            {
                throw new AcmeException(AcmeFailure.Refused, "The CA's renewal window is empty.");
            }

            var advice = Choose(old, reply.Value.SuggestedWindow, progress.LastOrder, now);
            if (advice.RenewAt != old.RenewAt && reply.Value.ExplanationUrl is { } page)
            {
                var explanation = new AcmeProblem(Detail: page).Describe();
                AcmeLog.RenewalMoved(log, row.Id.Subject, advice.RenewAt!.Value, explanation);
            }

            var delay = reply.RetryAfter < Minute ? Minute : reply.RetryAfter ?? UsualInterval;
            return progress with { Renewal = advice with { NextCheck = now + delay, Failures = 0 } };
        }
        catch (AcmeException e)
        {
            var isQuick = e.Failure is AcmeFailure.Temporary or AcmeFailure.Unavailable && old.Failures < QuickTriesMax;
            var delay = isQuick ? CertificateSchedule.Backoff(Minute, 4, old.Failures, UsualInterval) : UsualInterval;
            return progress with { Renewal = old with { NextCheck = now + delay, Failures = old.Failures + 1 } };
        }
    }

    /// <summary>Picks a random time in a new window (§4.2). An unchanged window keeps its time.</summary>
    private static RenewalAdvice Choose(
        RenewalAdvice old, AcmeWindow window, DateTimeOffset? ordered, DateTimeOffset now)
    {
        if (old.WindowStart == window.Start && old.WindowEnd == window.End)
        {
            return old;
        }

        // A CA that wants every new certificate replaced at once must not use up the orders.
        var dueAtOnce = old.RenewAt is not null ? old.DueAtOnce : window.Start <= now ? old.DueAtOnce + 1 : 0;
        var earliest = dueAtOnce > 1 ? ordered + CertificateSchedule.Backoff(Minute, 4, dueAtOnce - 2, Day) : null;
        var chosen = DateTimeOffset.FromUnixTimeMilliseconds(
            Random.Shared.NextInt64(window.Start.ToUnixTimeMilliseconds(), window.End.ToUnixTimeMilliseconds()));
        return new(null, earliest > chosen ? earliest : chosen, window.Start, window.End, DueAtOnce: dueAtOnce);
    }

    private async Task<string?> FindUrlAsync(CancellationToken cancellationToken)
    {
        if (_offer is { } known && time.GetUtcNow() < known.Until)
        {
            return known.Url;
        }

        var response = await http.SendAsync(HttpMethod.Get, settings.Authority.Directory, null, cancellationToken);
        var url = response.IsSuccess
            ? response.As(AcmeJson.Default.AcmeDirectory).Value.RenewalInfo : throw response.ToException();
        _offer = new(url, time.GetUtcNow() + DirectoryLifetime);
        return url;
    }

    /// <param name="Url">Null if the CA has no renewal information.</param>
    private sealed record Offer(string? Url, DateTimeOffset Until);
}
