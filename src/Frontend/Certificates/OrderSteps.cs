using MailCluster.Remote.Acme;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>
/// Advances an open order (RFC 8555 §7.4). Each step starts from the status that the CA reports and never waits, so any
/// node can take the next one.
/// </summary>
internal sealed class OrderSteps(
    CertificateClaims claims, CertificateSchedule schedule, AcmeSettings settings, SecretProtector secrets,
    TimeProvider time)
{
    /// <summary>A CA that retries a failed validation by itself (§8.2) gets this long to succeed.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMinutes(1);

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
            progress = progress with { Order = open with { IsFinalized = true } };
        }

        switch (reply.Value)
        {
            case { Status: "valid", Certificate: { } url }:
                var key = await KeyAsync(row, cancellationToken);
                var pem = await client.DownloadAsync(url, cancellationToken);
                var (facts, chain) = CertificateKeys.Verify(pem, key, open, time.GetUtcNow());
                var hasRenewalInfo = await HasRenewalInfoAsync(client, cancellationToken);
                return schedule.Obtained(progress, facts, hasRenewalInfo, time.GetUtcNow()) with
                {
                    Obtained = (facts, new(chain, secrets.Protect(SecretColumns.CertificateKey, key))),
                };
            case { Status: "invalid" }:
                var (problems, _) = await FindProblemsAsync(client, reply.Value, open, cancellationToken);
                return problems.Count > 0
                    ? CertificateSchedule.Rejected(progress, problems, row.Issued, time.GetUtcNow())
                    : throw new AcmeException(
                        AcmeFailure.Refused, $"The CA gave up the order ({(reply.Value.Error ?? new()).Describe()}).")
                    {
                        Problem = reply.Value.Error,
                    };
            case var _ when time.GetUtcNow() - open.Placed > CertificateSchedule.OrderLifetime:
                throw new AcmeException(AcmeFailure.Refused, "The CA did not complete the order in time.");
            case { Status: "pending" } when !open.IsAccepted:
                var retryAfter = await AcceptChallengesAsync(client, row, reply.Value, open, cancellationToken);
                return CertificateSchedule.Poll(
                    progress with { Order = open with { IsAccepted = true } }, retryAfter, time.GetUtcNow());
            case { Status: "pending" }:
                return await CheckPendingAsync(client, row, progress, reply, cancellationToken);
            default:
                return CertificateSchedule.Poll(progress, reply.RetryAfter, time.GetUtcNow());
        }
    }

    /// <summary>A certificate that has been downloaded must not be lost to a failure of this request.</summary>
    private static async Task<bool> HasRenewalInfoAsync(AcmeClient client, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.DirectoryAsync(cancellationToken)).RenewalInfo is not null;
        }
        catch (AcmeException)
        {
            return false;
        }
    }

    /// <summary>Returns the reason for each name whose validation has failed, and whether the CA retries all.</summary>
    private static async Task<(Dictionary<string, string> Problems, bool IsRetrying)> FindProblemsAsync(
        AcmeClient client, AcmeOrder order, OpenOrder open, CancellationToken cancellationToken)
    {
        var (problems, isRetrying) = (new Dictionary<string, string>(), true);
        foreach (var url in order.Authorizations.Take(open.Names.Length))
        {
            var authorization = (await client.GetAuthorizationAsync(url, cancellationToken)).Value;
            var (name, challenges) = (authorization.Identifier.Value, authorization.Challenges ?? []);

            // A CA may reuse an authorization, in which the other challenge still has the error of an earlier order.
            var failed = challenges.Where(static one => one is { Error: not null } or { Status: "invalid" })
                .MaxBy(one => one.Type == open.ChallengeType);
            var isWaiting = authorization.Status == "pending"
                && (failed is null || challenges.Any(static one => one is { Status: "processing", Error: null }));
            if (authorization.Status == "valid" || isWaiting || !open.Names.Contains(name))
            {
                continue;
            }

            var type = failed?.Type == AcmeChallenge.TlsAlpn ? "tls-alpn-01 on port 443"
                : failed?.Type == AcmeChallenge.Http ? "http-01 on port 80" : open.ChallengeType;
            var reason = failed?.Error ?? new(Detail: $"its authorization is {authorization.Status}");
            problems[name] = $"The CA could not validate the name by {type} ({reason.Describe()}).";
            isRetrying &= authorization.Status == "pending" && failed?.Status == "processing";
        }

        return (problems, isRetrying);
    }

    /// <summary>A CA may note a failed validation in the challenge and leave the order pending (§8.2).</summary>
    private async Task<CertificateStep> CheckPendingAsync(
        AcmeClient client, CertificateRow row, CertificateProgress progress, AcmeReply<AcmeOrder> reply,
        CancellationToken cancellationToken)
    {
        var (problems, isRetrying) = await FindProblemsAsync(client, reply.Value, progress.Order!, cancellationToken);
        var now = time.GetUtcNow();
        var poll = CertificateSchedule.Poll(progress, reply.RetryAfter, now);
        return problems.Count == 0 ? poll
            : isRetrying && row.Requests == 0 && poll.Due - progress.Order!.Placed < RetryTimeout
                ? poll with { Progress = poll.Progress with { Problem = problems.Values.First() }, HasProblem = true }
            : CertificateSchedule.Rejected(progress, problems, row.Issued, now);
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
                || authorization.Challenges?.Any(static one => one is { Status: "processing", Error: null }) == true)
            {
                continue;
            }

            var challenge = authorization.Challenges?
                .Where(one => one?.Token is not null && settings.ChallengeTypes.Contains(one.Type))
                .MaxBy(one => (one.Status != "invalid", one.Type == open.ChallengeType))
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
