using System.Buffers.Text;
using System.Text.Json.Nodes;

namespace MailCluster.Remote.Acme;

/// <summary>
/// The requests of RFC 8555 §7 for one account. An instance is for one sequence of requests and is not thread-safe.
/// Every method throws <see cref="AcmeException"/> when the CA does not carry out the request.
/// </summary>
internal sealed class AcmeClient(AcmeHttp http, string directoryUrl, AcmeAccountKey key)
{
    /// <summary>A CA may reject any nonce, and supplies a new one with the error (RFC 8555 §6.5).</summary>
    public const int NonceTriesMax = 20;

    private AcmeDirectory? _directory;
    private string? _nonce;

    /// <summary>The account's URL. It is null until the account is registered.</summary>
    public string? AccountUrl { get; set; }

    public string KeyAuthorization(string token) => key.KeyAuthorization(token);

    /// <summary>
    /// Creates the account, or finds the one that has this key (§7.3.1). If it is registered already, only its contact
    /// address is updated (§7.3.2).
    /// </summary>
    public async Task RegisterAsync(string? email, ExternalAccount? external, CancellationToken cancellationToken)
    {
        var directory = await DirectoryAsync(cancellationToken);
        var request =
            new JsonObject { ["contact"] = email is null ? new JsonArray() : new JsonArray($"mailto:{email}") };
        if (AccountUrl is null)
        {
            request["termsOfServiceAgreed"] = true;
            if (external is not null)
            {
                request["externalAccountBinding"] = key.Bind(external, directory.NewAccount);
            }
            else if (directory.Meta is { ExternalAccountRequired: true })
            {
                throw new AcmeException(
                    AcmeFailure.Unavailable,
                    "The CA requires external account binding. Set Acme.ExternalAccountKeyId and "
                    + "Acme.ExternalAccountKeyFile to the values from your account at the CA.");
            }
        }

        try
        {
            var response = await PostAsync(AccountUrl ?? directory.NewAccount, request, cancellationToken);
            if (IsClosed(response))
            {
                throw Closed("The CA reports that the account is no longer valid.");
            }

            AccountUrl ??= response.Location
                ?? throw new AcmeException(AcmeFailure.Temporary, "The CA's response has no Location.");
        }
        catch (AcmeException e) when (e.Problem?.Is("unauthorized") == true)
        {
            throw Closed($"Could not register the ACME account. {e.Message}");
        }
        catch (AcmeException e) when (
            e.Failure != AcmeFailure.ClosedAccount && (e.Failure != AcmeFailure.UnknownAccount || AccountUrl is null))
        {
            throw new AcmeException(AcmeFailure.Unavailable, $"Could not register the ACME account. {e.Message}")
            {
                RetryAfter = e.RetryAfter,
            };
        }
    }

    /// <summary>
    /// Tells whether an "unauthorized" error concerns the account, by reading the account. The same error type is used
    /// for single names and orders.
    /// </summary>
    /// <returns>The error to act on.</returns>
    public async Task<AcmeException> BlameAsync(AcmeException unauthorized, CancellationToken cancellationToken)
    {
        try
        {
            return IsClosed(await PostAsync(AccountUrl!, [], cancellationToken))
                ? Closed(unauthorized.Message) : unauthorized;
        }
        catch (AcmeException e)
        {
            return e.Problem?.Is("unauthorized") == true ? Closed(unauthorized.Message)
                : e.Failure == AcmeFailure.UnknownAccount ? e : unauthorized;
        }
    }

    /// <summary>The reply's Location is the order's URL.</summary>
    /// <param name="replaces">The id of the certificate that the order renews (RFC 9773 §5), or null.</param>
    public async Task<AcmeReply<AcmeOrder>> PlaceOrderAsync(
        IReadOnlyList<string> names, string? replaces, CancellationToken cancellationToken)
    {
        var directory = await DirectoryAsync(cancellationToken);
        var request = new JsonObject
        {
            ["identifiers"] = new JsonArray(
                [.. names.Select(static name => new JsonObject { ["type"] = "dns", ["value"] = name })]),
        };
        if (replaces is not null && directory.RenewalInfo is not null)
        {
            request["replaces"] = replaces;
        }

        try
        {
            var response = await PostAsync(directory.NewOrder, request, cancellationToken);
            return response.Location is null
                ? throw new AcmeException(AcmeFailure.Temporary, "The CA's response to a new order has no Location.")
                : response.As(AcmeJson.Default.AcmeOrder);
        }
        catch (AcmeException e) when (
            request.ContainsKey("replaces") && e.Failure is AcmeFailure.Refused or AcmeFailure.Temporary)
        {
            // An abandoned order may have replaced the certificate already, or it belongs to an earlier account.
            return await PlaceOrderAsync(names, null, cancellationToken);
        }
    }

    public async Task<AcmeReply<AcmeOrder>> GetOrderAsync(string url, CancellationToken cancellationToken) =>
        (await PostAsync(url, null, cancellationToken)).As(AcmeJson.Default.AcmeOrder);

    public async Task<AcmeReply<AcmeAuthorization>> GetAuthorizationAsync(
        string url, CancellationToken cancellationToken) =>
        (await PostAsync(url, null, cancellationToken)).As(AcmeJson.Default.AcmeAuthorization);

    /// <summary>Tells the CA that the challenge can be validated (§7.5.1).</summary>
    /// <returns>The delay that the CA requests before the next poll.</returns>
    public async Task<TimeSpan?> AcceptAsync(AcmeChallenge challenge, CancellationToken cancellationToken) =>
        (await PostAsync(challenge.Url, [], cancellationToken)).RetryAfter;

    /// <param name="request">The certificate signing request in DER form.</param>
    public async Task<AcmeReply<AcmeOrder>> FinalizeAsync(
        AcmeOrder order, byte[] request, CancellationToken cancellationToken) =>
        (await PostAsync(order.Finalize, new() { ["csr"] = Base64Url.EncodeToString(request) }, cancellationToken))
            .As(AcmeJson.Default.AcmeOrder);

    /// <summary>Returns the certificate and its chain in PEM form (§7.4.2).</summary>
    public async Task<string> DownloadAsync(string url, CancellationToken cancellationToken) =>
        (await PostAsync(url, null, cancellationToken)).Body;

    /// <summary>Reads the directory, once. This request also shows that the CA is up.</summary>
    public async Task<AcmeDirectory> DirectoryAsync(CancellationToken cancellationToken)
    {
        if (_directory is null)
        {
            var response = Required(await http.SendAsync(HttpMethod.Get, directoryUrl, null, cancellationToken));
            _directory = response.Parse(AcmeJson.Default.AcmeDirectory) ?? throw new AcmeException(
                AcmeFailure.Unavailable, $"{directoryUrl} is not an ACME directory. Correct Acme.DirectoryUrl.");
        }

        return _directory;
    }

    private static bool IsClosed(AcmeResponse account) =>
        account.Parse(AcmeJson.Default.AcmeAccountState)?.Status is "deactivated" or "revoked";

    private static AcmeException Closed(string reason) =>
        new(AcmeFailure.ClosedAccount, $"{reason} A new account with a new key is registered.");

    /// <summary>Checks a response that every order needs, so that its failure is not blamed on one domain.</summary>
    private static AcmeResponse Required(AcmeResponse response) => response.IsSuccess
        ? response
        : throw new AcmeException(AcmeFailure.Unavailable, response.ToException().Message)
        {
            RetryAfter = response.RetryAfter,
        };

    private async Task<AcmeResponse> PostAsync(string url, JsonObject? payload, CancellationToken cancellationToken)
    {
        for (var tries = 1; ; tries++)
        {
            var nonce = _nonce ?? await NewNonceAsync(cancellationToken);
            _nonce = null;
            var response = await http.SendAsync(
                HttpMethod.Post, url, key.Sign(url, nonce, AccountUrl, payload), cancellationToken);
            _nonce = response.Nonce;
            if (response.IsSuccess)
            {
                return response;
            }

            var error = response.ToException();
            if (error.Problem?.Is("badNonce") != true || tries == NonceTriesMax)
            {
                throw error;
            }
        }
    }

    private async Task<string> NewNonceAsync(CancellationToken cancellationToken)
    {
        var url = (await DirectoryAsync(cancellationToken)).NewNonce;
        return Required(await http.SendAsync(HttpMethod.Head, url, null, cancellationToken)).Nonce
            ?? throw new AcmeException(AcmeFailure.Unavailable, "The CA did not supply a nonce.");
    }
}
