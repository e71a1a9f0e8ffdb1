using MailCluster.Remote.Acme;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend.Certificates;

/// <summary>
/// Advances an open order (RFC 8555 §7.4). Each step starts from the status that the CA reports and never waits, so any
/// node can take the next one.
/// </summary>
internal sealed class OrderSteps(
    CertificateClaims claims, CertificateSchedule schedule, AcmeSettings settings, SecretProtector secrets,
    TimeProvider time)
{
    /// <exception cref="AcmeException">A request failed, or the order cannot be completed.</exception>
    public async Task<CertificateStep> AdvanceAsync(
        AcmeClient client, CertificateRow row, CertificateProgress progress, CancellationToken cancellationToken)
    {
        var open = progress.Order!;
        var reply = await client.GetOrderAsync(open.Url, cancellationToken);
        if (reply.Value.Status == "ready")
        {
            var request = CertificateKeys.SigningRequest(await KeyAsync(row, cancellationToken), open.Names);
            reply = await client.FinalizeAsync(reply.Value, request, cancellationToken);
        }

        switch (reply.Value)
        {
            case { Status: "valid", Certificate: { } url }:
                var key = await KeyAsync(row, cancellationToken);
                var pem = await client.DownloadAsync(url, cancellationToken);
                var (facts, chain) = CertificateKeys.Verify(pem, key, open, time.GetUtcNow());
                return schedule.Obtained(progress, facts, time.GetUtcNow()) with
                {
                    Obtained = (facts, new(chain, secrets.Protect(SecretColumns.CertificateKey, key))),
                };
            case { Status: "invalid" }:
                return CertificateSchedule.Rejected(
                    progress, await FindProblemsAsync(client, reply.Value, open, cancellationToken), row.Issued,
                    time.GetUtcNow());
            case var _ when time.GetUtcNow() - open.Placed > CertificateSchedule.OrderLifetime:
                throw new AcmeException(AcmeFailure.Refused, "The CA did not complete the order in time.");
            case { Status: "pending" } when !open.IsAccepted:
                var retryAfter = await AcceptChallengesAsync(client, row, reply.Value, open, cancellationToken);
                return CertificateSchedule.Poll(
                    progress with { Order = open with { IsAccepted = true } }, retryAfter, time.GetUtcNow());
            default:
                return CertificateSchedule.Poll(progress, reply.RetryAfter, time.GetUtcNow());
        }
    }

    /// <summary>Returns the reason for each name that the CA rejected.</summary>
    private static async Task<Dictionary<string, string>> FindProblemsAsync(
        AcmeClient client, AcmeOrder order, OpenOrder open, CancellationToken cancellationToken)
    {
        var problems = new Dictionary<string, string>();
        foreach (var url in order.Authorizations.Take(open.Names.Length))
        {
            var authorization = (await client.GetAuthorizationAsync(url, cancellationToken)).Value;
            if (authorization.Status == "invalid" && open.Names.Contains(authorization.Identifier.Value))
            {
                var failed = authorization.Challenges?.FirstOrDefault(static one => one?.Error is not null);
                var type = failed?.Type == AcmeChallenge.TlsAlpn ? "tls-alpn-01 on port 443"
                    : failed?.Type == AcmeChallenge.Http ? "http-01 on port 80" : open.ChallengeType;
                problems[authorization.Identifier.Value] =
                    $"The CA could not validate the name by {type} ({(failed?.Error ?? new()).Describe()}).";
            }
        }

        return problems.Count > 0 ? problems : throw new AcmeException(
            AcmeFailure.Refused, $"The CA gave up the order ({(order.Error ?? new()).Describe()}).");
    }

    /// <summary>Saves each challenge, so that all nodes can answer it, and then has the CA validate it.</summary>
    /// <returns>The longest delay that the CA requests before the next poll.</returns>
    private async Task<TimeSpan?> AcceptChallengesAsync(
        AcmeClient client, CertificateRow row, AcmeOrder order, OpenOrder open, CancellationToken cancellationToken)
    {
        List<TimeSpan?> delays = [];
        foreach (var url in order.Authorizations.Take(open.Names.Length))
        {
            var authorization = (await client.GetAuthorizationAsync(url, cancellationToken)).Value;
            var name = authorization.Identifier.Value;
            if (authorization.Status != "pending" || !open.Names.Contains(name)
                || authorization.Challenges?.Any(static one => one?.Status == "processing") == true)
            {
                continue;
            }

            var challenge = authorization.Challenges?
                .Where(one => one?.Token is not null && settings.ChallengeTypes.Contains(one.Type))
                .MaxBy(one => one.Type == open.ChallengeType)
                ?? throw new AcmeException(
                    AcmeFailure.Refused,
                    $"The CA does not offer {string.Join(" or ", settings.ChallengeTypes)} for {name}.");
            Require(await claims.SaveChallengeAsync(
                row, new(name, challenge.Token!, client.KeyAuthorization(challenge.Token!)),
                open.Placed + CertificateSchedule.OrderLifetime, cancellationToken));
            delays.Add(await client.AcceptAsync(challenge, cancellationToken));
        }

        return delays.Max();
    }

    /// <summary>Returns the key of the order. A new one is saved before the CA gets to see it.</summary>
    private async Task<byte[]> KeyAsync(CertificateRow row, CancellationToken cancellationToken)
    {
        if (await claims.FindOrderKeyAsync(row.Id, cancellationToken) is { } stored)
        {
            return secrets.Unprotect(SecretColumns.CertificateOrderKey, stored);
        }

        var key = CertificateKeys.Generate(settings.Options.KeyType);
        Require(await claims.SaveOrderKeyAsync(
            row, secrets.Protect(SecretColumns.CertificateOrderKey, key), cancellationToken));
        return key;
    }

    private static void Require(bool holdsClaim)
    {
        if (!holdsClaim)
        {
            throw new OperationCanceledException("Another node has taken over the order.");
        }
    }
}
