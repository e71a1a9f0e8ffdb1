using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Remote.Ldap;

/// <summary>
/// An LDAP connection over TLS that runs one operation at a time (decision 53). Each operation has a deadline. Every
/// failure is an <see cref="LdapException"/>, after which the connection must be disposed.
/// </summary>
internal sealed class LdapConnection(LdapServer server, TimeSpan timeout, TimeProvider time) : IAsyncDisposable
{
    /// <summary>Enough for a group with 100,000 members in one entry.</summary>
    public const int MessageBytesMax = 16 << 20;

    /// <summary>A server may have to scan its whole database for one page, so a page gets more time.</summary>
    private const int PageTimeouts = 6;

    /// <summary>The memory that a value takes besides its content.</summary>
    private const int BytesPerValue = 32;

    private const int YieldBytes = 64 << 10;
    private const int YieldMessages = 64;

    private Socket? _socket;
    private int _messages;
    private Stream _stream = Stream.Null;
    private int _id;
    private bool _isUsable;
    private int _pageSizeMax = int.MaxValue;

    public LdapServer Server => server;

    /// <summary>The certificate to offer if the server asks for one.</summary>
    public SslStreamCertificateContext? ClientCertificate { get; init; }

    /// <summary>How many more bytes the server may send.</summary>
    public long BytesLeft { get; set; } = 256 << 10;

    /// <param name="authorities">The only CAs to trust, or empty for the system's.</param>
    public Task OpenAsync(
        IPAddress address, X509Certificate2Collection authorities, CancellationToken cancellationToken) => RunAsync(
        async stop =>
        {
            _socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await _socket.ConnectAsync(address, server.Port, stop);
            _stream = new NetworkStream(_socket, ownsSocket: true);
            if (!server.IsImplicitTls)
            {
                // Reads are not buffered, so nothing that arrives before the handshake can count as encrypted.
                await _stream.WriteAsync(LdapRequests.StartTls(++_id), stop);
                var result = Expect(await ReadAsync(stop), LdapOperation.ExtendedResponse);
                if (result.Code != LdapCode.Success)
                {
                    throw new LdapException($"The server refused StartTLS, and TLS is required ({result.Describe()}).");
                }
            }

            await HandshakeAsync(authorities, stop);
            return true;
        },
        timeout, cancellationToken);

    /// <summary>
    /// Runs a simple bind. An empty name or password is refused here, because a server may answer it with success
    /// without checking anything (RFC 4513 §5.1.1, §5.1.2). Servers written in C may end a password at a NUL.
    /// </summary>
    public Task<LdapResult> BindAsync(string name, string password, CancellationToken cancellationToken) =>
        name.Length == 0 || password.Length == 0 || password.Contains('\0')
            ? Task.FromResult(new LdapResult(0, LdapOperation.BindResponse, LdapCode.InvalidCredentials, ""))
            : RunAsync(
                async stop =>
                {
                    await _stream.WriteAsync(LdapRequests.Bind(++_id, name, password), stop);
                    return Expect(await ReadAsync(stop), LdapOperation.BindResponse);
                },
                timeout, cancellationToken);

    /// <summary>Reads all pages. It fails unless the result is complete. Referrals are never followed.</summary>
    /// <param name="found">Gets each <see cref="LdapEntry"/> and <see cref="LdapReference"/>.</param>
    public async Task SearchAsync(LdapSearch search, Action<LdapResponse> found, CancellationToken cancellationToken)
    {
        var result = await ReadFirstPageAsync(search, found, cancellationToken);
        while (result is { Code: LdapCode.Success, Cookie.IsEmpty: false } && search.PageSize > 0 && _pageSizeMax > 0)
        {
            result = await ReadPageAsync(search, result.Cookie, found, cancellationToken);
        }

        if (result.Code != LdapCode.Success)
        {
            throw SearchFailure(search, result);
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            if (_isUsable)
            {
                _ = await RunAsync(
                    async stop =>
                    {
                        await _stream.WriteAsync(LdapRequests.Unbind(++_id), stop);
                        return true;
                    },
                    timeout, CancellationToken.None);
            }
        }
        catch (LdapException)
        {
            // The server has closed the connection first.
        }

        _isUsable = false;
        await _stream.DisposeAsync();
        _socket?.Dispose();
    }

    private static LdapException SearchFailure(LdapSearch search, LdapResult result)
    {
        var start = $"The search of \"{LdapException.Quote(search.Base)}\"";
        return new(result.Code switch
        {
            LdapCode.Referral =>
                $"{start} was referred to {LdapException.Quote(result.Referral ?? "another server")}. Referrals are "
                + "not followed. Correct the search base, or name the server that holds it.",
            LdapCode.NoSuchObject or LdapCode.InvalidDnSyntax =>
                $"{start} failed: the search base does not exist, or the bind account cannot see it "
                + $"({result.Describe()}).",
            LdapCode.SizeLimitExceeded or LdapCode.AdminLimitExceeded or LdapCode.TimeLimitExceeded =>
                $"{start} was cut short by the server ({result.Describe()}). Raise the bind account's limits; in "
                + "OpenLDAP, set size.prtotal=unlimited.",
            _ => $"{start} failed ({result.Describe()}).",
        })
        {
            Code = result.Code,
        };
    }

    private static LdapResult Expect(LdapResponse response, LdapOperation operation) =>
        response is LdapResult result && result.Operation == operation
            ? result : throw new LdapException("The server's reply does not belong to the request.");

    /// <summary>
    /// A server may refuse the page size, or end the first page at its own limit. The search then starts again with
    /// smaller pages and, as the last resort, without any.
    /// </summary>
    private async Task<LdapResult> ReadFirstPageAsync(
        LdapSearch search, Action<LdapResponse> found, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (size, count, held) = (Math.Min(search.PageSize, _pageSizeMax), 0, new List<LdapResponse>());
            var result = await ReadPageAsync(search, default, Hold, cancellationToken);
            if (size == 0 || count > size || result.Code is not (LdapCode.AdminLimitExceeded
                or LdapCode.SizeLimitExceeded or LdapCode.UnwillingToPerform))
            {
                held.ForEach(found);
                return result;
            }

            _pageSizeMax = count > 0 && count < size ? count : size / 2;

            // A server that sends more than a page ignores paging, so nothing will be read again.
            void Hold(LdapResponse response)
            {
                held.Add(response);
                count += response is LdapEntry ? 1 : 0;
                if (size == 0 || count > size)
                {
                    held.ForEach(found);
                    held.Clear();
                }
            }
        }
    }

    private Task<LdapResult> ReadPageAsync(
        LdapSearch search, ReadOnlyMemory<byte> cookie, Action<LdapResponse> found,
        CancellationToken cancellationToken) => RunAsync(
            async stop =>
            {
                var limited = search with { PageSize = Math.Min(search.PageSize, _pageSizeMax) };
                await _stream.WriteAsync(LdapRequests.Search(++_id, limited, cookie), stop);
                LdapResponse response;
                while ((response = await ReadAsync(stop)) is not LdapResult)
                {
                    found(response);
                }

                return Expect(response, LdapOperation.SearchDone);
            },
            search.PageSize > 0 ? timeout * PageTimeouts : timeout, cancellationToken);

    private async Task HandshakeAsync(X509Certificate2Collection authorities, CancellationToken stop)
    {
        // Nothing is downloaded, because the addresses of issuers and revocation lists come from the tenant's server.
        var policy = new X509ChainPolicy
        {
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
            TrustMode = authorities.Count > 0 ? X509ChainTrustMode.CustomRootTrust : X509ChainTrustMode.System,
        };
        policy.CustomTrustStore.AddRange(authorities);
        string? fault = null;
        var tls = new SslStream(_stream, leaveInnerStreamOpen: false);
        _stream = tls;
        try
        {
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = server.Host,
                    CertificateChainPolicy = policy,
                    ClientCertificateContext = ClientCertificate,

                    // A session that was verified with one tenant's CA must not be resumed for another tenant.
                    AllowTlsResume = false,
                    RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                        (fault = CertificateFault(certificate, chain, errors)) is null,
                },
                stop);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            throw new LdapException(fault ?? ClientCertificateFault(e)
                ?? $"The TLS handshake failed. Check that the port is for TLS: {e.GetBaseException().Message}");
        }
    }

    /// <summary>With TLS 1.3, the server's alert arrives only at the first read.</summary>
    private string? ClientCertificateFault(Exception failure) =>
        failure.GetBaseException().Message is var text && text.Contains("alert", StringComparison.Ordinal)
        && (text.Contains("certificate", StringComparison.Ordinal)
            || text.Contains("unknown ca", StringComparison.Ordinal))
            ? ClientCertificate is null
                ? "The server requires a client certificate. Add one to the directory's settings."
                : $"The server refused the client certificate: {text}"
            : null;

    private string? CertificateFault(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) =>
        errors == SslPolicyErrors.None ? null
        : certificate is null ? "The server sent no certificate."
        : errors == SslPolicyErrors.RemoteCertificateNameMismatch
            ? $"The server's certificate is not for {server.Host}. Use a name that the certificate lists."
        : chain?.ChainStatus.Any(static status => status.Status == X509ChainStatusFlags.NotTimeValid) == true
            ? "The server's certificate has expired or is not valid yet."
        : $"The server's certificate is not trusted. Its issuer is {LdapException.Quote(certificate.Issuer)}. Add "
            + "the certificate of the root CA to the directory's settings.";

    private async ValueTask<LdapResponse> ReadAsync(CancellationToken stop)
    {
        var header = new byte[6];
        await _stream.ReadExactlyAsync(header.AsMemory(0, 2), stop);
        var headerLength = LdapResponse.HeaderLength(header);
        await _stream.ReadExactlyAsync(header.AsMemory(2, headerLength - 2), stop);
        var length = LdapResponse.ContentLength(header.AsSpan(0, headerLength));
        BytesLeft -= length;
        if (length > MessageBytesMax || BytesLeft < 0)
        {
            throw new LdapException("The server sent too much data. Use a narrower search base or filter.");
        }

        var content = new byte[length];
        await _stream.ReadExactlyAsync(content, stop);

        // Socket completions run on the threads that serve mail clients, which a large result must not occupy.
        if (length > YieldBytes || ++_messages % YieldMessages == 0)
        {
            await Task.Yield();
        }

        var message = LdapResponse.Parse(content);
        BytesLeft -= (message as LdapEntry)?.Attributes.Sum(static pair => (long)pair.Value.Count * BytesPerValue) ?? 0;
        return message switch
        {
            // A notice of disconnection has the id 0 (RFC 4511 §4.4.1).
            LdapResult { Id: 0 } notice =>
                throw new LdapException($"The server ended the connection ({notice.Describe()})."),
            var response when response.Id == _id => response,
            _ => throw new LdapException("The server's reply does not belong to the request."),
        };
    }

    private async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> operation, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(limit, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            _isUsable = false;
            var result = await operation(stop.Token);
            _isUsable = true;
            return result;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            var what = _stream == Stream.Null ? "accept the connection" : "answer";
            throw new LdapException(
                FormattableString.Invariant($"The server did not {what} within {limit.TotalSeconds} s."));
        }
        catch (SocketException e)
        {
            throw new LdapException($"The connection failed: {e.Message}.");
        }
        catch (IOException e)
        {
            throw new LdapException(_stream is not SslStream
                ? "The server closed the connection. Check whether the port needs ldaps://."
                : ClientCertificateFault(e) ?? (_messages == 0
                    ? "The server closed the connection. Check whether it needs a client certificate."
                    : "The server closed the connection."));
        }
    }
}
