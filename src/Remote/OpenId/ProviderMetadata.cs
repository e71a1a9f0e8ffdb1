using System.Security.Cryptography.X509Certificates;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;

namespace MailCluster.Remote.OpenId;

/// <summary>
/// Caches a provider's discovery document and keys. The library's ConfigurationManager reloads them in the background,
/// so it would refuse the first tokens with a new key. Here such a login waits for the keys.
/// </summary>
internal sealed class ProviderMetadata(string issuer, ProviderConnection connection, TimeProvider time)
{
    private const int KeysMax = 64;

    private static readonly TimeSpan RefreshAfter = TimeSpan.FromMinutes(15);

    /// <summary>How long the keys are used while the provider is down.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(1);

    /// <summary>The shortest time between two downloads, because anybody can present an unknown key id.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Download? _good;
    private Download? _last;
    private Task<Download>? _running;

    /// <param name="isKeyMissing">Waits for a new download.</param>
    /// <exception cref="ProviderException">The provider is down or wrongly set up.</exception>
    public async ValueTask<OpenIdConnectConfiguration> GetAsync(bool isKeyMissing = false)
    {
        Task<Download> awaited;
        lock (_gate)
        {
            var age = _good is null ? TimeSpan.MaxValue : time.GetElapsedTime(_good.Timestamp);
            var pause = _last is null ? TimeSpan.Zero : Pause - time.GetElapsedTime(_last.Timestamp);
            var isBackingOff = _last is { Problem: not null } && pause > TimeSpan.Zero;
            if ((isKeyMissing || age > RefreshAfter) && !isBackingOff)
            {
                _running ??= Task.Run(() => DownloadAsync(pause));
            }

            if (!isKeyMissing && age < Lifetime)
            {
                return _good!.Configuration!;
            }

            awaited = _running ?? Task.FromResult(_last!);
        }

        var download = await awaited.ConfigureAwait(false);
        return download.Configuration ?? throw new ProviderException(download.Problem!);
    }

    /// <summary>A tenant could otherwise make each check take as long as creating a signature.</summary>
    private static bool IsCostly(SecurityKey key)
    {
        using var certified = (key as X509SecurityKey)?.Certificate.GetRSAPublicKey();
        return (certified?.ExportParameters(includePrivateParameters: false) ?? (key as RsaSecurityKey)?.Parameters)
            is { Exponent.Length: > 4 } or { Modulus.Length: > 1025 };
    }

    private async Task<Download> DownloadAsync(TimeSpan pause)
    {
        await Task.Delay(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, time).ConfigureAwait(false);
        (OpenIdConnectConfiguration? read, string? problem) = (null, null);
        var address = $"{issuer.TrimEnd('/')}/.well-known/openid-configuration";
        try
        {
            read = await OpenIdConnectConfigurationRetriever.GetAsync(address, connection, CancellationToken.None)
                .ConfigureAwait(false);
            EcKeyRepair.AddRepairedKeys(read);
            foreach (var key in read.SigningKeys.Where(IsCostly).ToList())
            {
                _ = read.SigningKeys.Remove(key);
            }

            problem = FindProblem(read);
        }
        catch (Exception failure)
        {
            // The library throws many types for documents that it cannot read.
            problem = failure is ProviderException ? failure.Message
                : $"{address}, or the key set that it names, is not valid.";
        }

        lock (_gate)
        {
            (_last, _running) = (new(problem is null ? read : null, problem, time.GetTimestamp()), null);
            _good = problem is null ? _last : _good;
            return _last;
        }
    }

    private string? FindProblem(OpenIdConnectConfiguration read) => read switch
    {
        // OpenID Connect Discovery §4.3.
        _ when read.Issuer != issuer => read.Issuer is { Length: <= 500 } own && !own.Any(char.IsControl)
            ? $"The provider calls itself {own}. The issuer must be exactly that, not {issuer}."
            : "The discovery document names no issuer.",
        _ when ProviderConnection.ParseUrl(read.AuthorizationEndpoint) is null
            || ProviderConnection.ParseUrl(read.TokenEndpoint) is null =>
            "The discovery document lacks an https URL for authorization or for tokens.",
        { SigningKeys.Count: 0 } => "The provider publishes no RSA or EC key for signatures.",
        { SigningKeys.Count: > KeysMax } => $"The provider publishes more than {KeysMax} keys.",
        _ => null,
    };

    private sealed record Download(OpenIdConnectConfiguration? Configuration, string? Problem, long Timestamp);
}
