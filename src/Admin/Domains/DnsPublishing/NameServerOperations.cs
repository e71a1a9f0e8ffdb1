using System.Buffers.Text;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Publishing;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DnsPublishing;

/// <summary>Manages the name server on which the host publishes DNS records.</summary>
internal sealed class NameServerOperations(
    NameServerStore servers, DnsPublishingStore publishing, ZonePublisher publisher, UpgradeGate gate)
{
    private const int SecretBytesMax = 512;

    /// <summary>Leaves room for a selector and a domain's id in the 253 characters of a name.</summary>
    private const int NameLengthMax = 200;

    public static Refusal NoServer { get; } = Refusal.Conflict(
        "The host publishes no DNS records", "Its administrator can run \"mailcluster name-server set\".");

    private static Refusal NotSet => new(RefusalKind.NotFound, "No name server", NoServer.Detail);

    public async Task<Outcome<NameServerView>> FindAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (await servers.FindAsync(cancellationToken) is not { } server)
        {
            return NotSet;
        }

        return await ViewAsync(server, cancellationToken);
    }

    /// <summary>A server that cannot be reached is stored too, with a warning.</summary>
    public async Task<Outcome<NameServerView>> SetAsync(
        Caller caller, NewNameServer request, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeHost) ?? Check(request)) is { } refusal)
        {
            return refusal;
        }

        if (await gate.FindRefusalAsync("Publishing DNS records", cancellationToken) is { } upgrading)
        {
            return Refusal.Upgrading(upgrading);
        }

        if (await FindSecretAsync(request, cancellationToken) is not { } secret)
        {
            return Refusal.Invalid(
                "The secret", "Give the secret with a new key, and again when the address or the algorithm changes.");
        }

        var server = new NameServerSettings(
            ZonePublisher.WithPort(request.Address)!, NameOf(request.KeyName), AlgorithmOf(request), secret,
            request.KeyZone is null ? null : NameOf(request.KeyZone), request.PublishProved);
        using (caller.Audit("name-server.set", null, server.Address).Set("key", null, server.KeyName)
            .Set("keyZone", null, server.KeyZone).Set("publishProved", null, server.PublishesProved))
        {
            await servers.SetAsync(server, cancellationToken);
        }

        if (server.KeyZone is not null)
        {
            try
            {
                await publisher.TestAsync(server, server.KeyZone, cancellationToken);
            }
            catch (NameServerException failure)
            {
                caller.Warn(failure.Message);
            }
        }

        return await ViewAsync(server, cancellationToken);
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        using var audit = caller.Audit("name-server.remove", null, "name server");
        return await servers.RemoveAsync(cancellationToken) == DirectoryChange.Done ? null : NotSet;
    }

    private static string NameOf(string text) => DomainName.ToAscii(text.Trim().TrimEnd('.'));

    private static string AlgorithmOf(NewNameServer request) => request.Algorithm.TrimEnd('.').ToLowerInvariant();

    private static Refusal? Check(NewNameServer request)
    {
        if (ZonePublisher.WithPort(request.Address) is null)
        {
            return Refusal.Invalid("The address", "Give a host name or an IP address, with an optional port.");
        }

        if (!IsName(request.KeyName) || (request.KeyZone is not null && !IsName(request.KeyZone)))
        {
            return Refusal.Invalid(
                "The name of the key or the key zone",
                "Use letters, digits, hyphens and underscores, and dots between.");
        }

        if (!TsigKey.Algorithms.Contains(AlgorithmOf(request)))
        {
            return Refusal.Invalid("The algorithm", $"Use a key with one of {string.Join(", ", TsigKey.Algorithms)}.");
        }

        if (request.Secret is { } secret && !IsSecret(secret))
        {
            return Refusal.Invalid("The secret", $"Give up to {SecretBytesMax} bytes in base64.");
        }

        return null;
    }

    private static bool IsSecret(string text) =>
        Base64.IsValid(text, out var length) && length is > 0 and <= SecretBytesMax;

    private static bool IsName(string text) =>
        NameOf(text) is { Length: <= NameLengthMax } name && name.Split('.').All(IsLabel);

    private static bool IsLabel(string label) =>
        label.Length is > 0 and <= 63 && label.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    /// <summary>Returns the request's secret, or else the stored one of the same server and key.</summary>
    private async Task<byte[]?> FindSecretAsync(NewNameServer request, CancellationToken cancellationToken)
    {
        if (request.Secret is { } given)
        {
            return Convert.FromBase64String(given);
        }

        var stored = await servers.FindAsync(cancellationToken);
        var isSameKey = stored?.Address == ZonePublisher.WithPort(request.Address)
            && stored?.KeyName == NameOf(request.KeyName) && stored.Algorithm == AlgorithmOf(request);
        return isSameKey ? stored!.Secret : null;
    }

    private async Task<NameServerView> ViewAsync(NameServerSettings server, CancellationToken cancellationToken)
    {
        var failing = await publishing.ListFailingAsync(cancellationToken);
        return new(
            server.Address, server.KeyName, server.Algorithm, server.KeyZone, server.PublishesProved,
            [.. failing.Select(static one => new PublishingProblem(one.Domain, one.Problem!))]);
    }
}
