using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Numerics;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Shared.Sasl;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Pop3;
using MailKit.Net.Smtp;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

[Collection(nameof(SqliteSignOnNode))]
public sealed class SqliteTokenTests(SqliteSignOnNode node) : TokenSuite(node);

[Collection(nameof(PostgresSignOnNode))]
public sealed class PostgresTokenTests(PostgresSignOnNode node) : TokenSuite(node);

public abstract class TokenSuite(SignOnNode node) : IAsyncLifetime
{
    private TestProvider _provider = null!;
    private string _domain = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Ann => $"ann@{_domain}";

    private string Bob => $"bob@{_domain}";

    public async ValueTask InitializeAsync() =>
        _domain = await node.AddTenantAsync(_provider = await TestProvider.StartAsync());

    public async ValueTask DisposeAsync()
    {
        await _provider.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_token_of_16_KiB_logs_in_to_every_protocol_with_both_mechanisms()
    {
        var token = _provider.TokenOf(Ann, $$"""{"groups":"{{new string('g', 11_950)}}"}""");
        Assert.InRange(token.Length, 16_000, 16_384);
        foreach (var isBearer in (bool[])[false, true])
        {
            using var imap = await node.ConnectAsync(new ImapClient(), "imap");
            using var pop3 = await node.ConnectAsync(new Pop3Client(), "pop3");
            using var smtp = await node.ConnectAsync(new SmtpClient(), "submission");
            foreach (var client in (MailService[])[imap, pop3, smtp])
            {
                await client.AuthenticateAsync(
                    isBearer ? new SaslMechanismOAuthBearer(Ann, token) : new SaslMechanismOAuth2(
                        Ann, token), Cancelled);
                await client.NoOpAsync(Cancelled);
            }
        }

        Assert.StartsWith("OK", await LogInToSieveAsync(token), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.MultiStatus, await DavAsync(token));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_wrong_token_is_refused_with_its_reason_and_appears_nowhere()
    {
        await using var other = await TestProvider.StartAsync();
        var outsider = $"ann@{await node.AddTenantAsync(other)}";
        var (header, payload) = _provider.TokenOf(Ann).Split('.') is var parts ? (parts[0], parts[1]) : default;
        var symmetric = $"{TestProvider.Encode("""{"alg":"HS256","kid":"key0"}""")}.{payload}";
        (string Token, string Reason)[] wrong =
        [
            (other.TokenOf(Ann), "another issuer"),
            (other.TokenOf(Ann, $$"""{"iss":"{{_provider.Issuer}}"}""", $",\"jku\":\"{other.Issuer}/keys\""),
                "signature"),
            (_provider.TokenOf(outsider), "not in a domain of the provider's tenant"),
            ($"{TestProvider.Encode("""{"alg":"none"}""")}.{payload}.", "not signed"),
            ($"{symmetric}.{new string('A', 43)}", "not signed"),
            ($"{header}.{payload}.", "signature"),
            ($"AAAA.{payload}.AAAA", "malformed"),
            (_provider.TokenOf(Ann, """{"exp":1700000000}"""), "expired"),
            (_provider.TokenOf(Ann, """{"exp":null}"""), "no expiry"),
            (_provider.TokenOf(Ann, """{"nbf":4000000000,"exp":4000000900}"""), "not valid yet"),
            (_provider.TokenOf(Ann, """{"aud":"console"}"""), "another audience"),
            (_provider.TokenOf(Ann, """{"scope":null,"nonce":"n"}"""), "not an access token"),
            (_provider.TokenOf(Ann, """{"typ":"ID"}"""), "not an access token"),
            (_provider.TokenOf(Ann, """{"cnf":{}}"""), "bound to a key"),
            (_provider.TokenOf(Ann, """{"sub":"a\u0000"}"""), "lacks the claim sub"),
            (_provider.TokenOf(Ann, """{"email_verified":null}"""), "no verified address"),
            (_provider.TokenOf(Ann, """{"email":"ann"}"""), "not in a domain"),
            (_provider.OpaqueTokenOf(Ann, """{"active":false}"""), "not active"),
            (_provider.OpaqueTokenOf(Ann, """{"aud":["other"]}"""), "another audience"),
            (_provider.OpaqueTokenOf(Ann, """{"token_type":"refresh_token"}"""), "not an access token"),
        ];

        foreach (var (token, reason) in wrong)
        {
            var answer = await node.Service<TokenLogins>().CheckAsync(new(Ann, token));
            Assert.Contains(reason, Assert.IsType<SaslAnswer.Account>(answer).Refusal, StringComparison.Ordinal);
        }

        Assert.Empty(other.Requests);
        Assert.Equal(HttpStatusCode.Unauthorized, await DavAsync(wrong[1].Token));
        Assert.Equal("REFUSED", await node.TryAsync(Ann, new string('a', TokenExchange.TokenLengthMax + 1)));
        Assert.Equal("REFUSED", await node.TryAsync(Ann, wrong[0].Token));
        var trace = "";
        await Until.TrueAsync(async () => (trace = await node.OkAsync($"trace --address {Ann} --json"))
            .Contains("imap: the token is from another issuer", StringComparison.Ordinal));
        Assert.DoesNotContain("eyJ", trace, StringComparison.Ordinal);
        Assert.DoesNotContain(TestProvider.Secret, await node.OkAsync("audit --json"), StringComparison.Ordinal);
        Assert.Equal("OK", await node.TryAsync(Ann, _provider.OpaqueTokenOf(Ann)));
    }

    [Fact]
    public async Task After_the_first_login_only_the_subject_counts()
    {
        Assert.Equal("OK", await node.TryAsync(Ann, _provider.TokenOf(Ann)));
        var renamed = _provider.TokenOf(Ann, $$"""{"email":"{{Bob}}"}""");
        var successor = _provider.TokenOf(Ann, """{"sub":"successor"}""");

        Assert.Equal(("OK", "REFUSED"), (await node.TryAsync(Ann, renamed), await node.TryAsync(Bob, renamed)));
        Assert.Equal(HttpStatusCode.MultiStatus, await DavAsync(_provider.TokenOf(Ann, """{"email":null}""")));
        Assert.Equal("REFUSED", await node.TryAsync(Ann, successor));
        await node.OkAsync($"user rename {Ann} anna@{_domain}");
        Assert.Equal("OK", await node.TryAsync($"anna@{_domain}", renamed));
        await node.OkAsync($"user rename anna@{_domain} {Ann}");
        await node.OkAsync($"sso unlink {Ann}");
        Assert.Equal("OK", await node.TryAsync(Ann, successor));
    }

    [Fact]
    public async Task A_link_gives_nothing_after_its_domain_has_moved_to_another_tenant()
    {
        await using var other = await TestProvider.StartAsync();
        Assert.Equal("OK", await node.TryAsync(Ann, _provider.TokenOf(Ann)));

        await node.OkAsync($"domain move {_domain} {await node.AddTenantAsync(other)}");

        Assert.Equal("REFUSED", await node.TryAsync(Ann, _provider.TokenOf(Ann)));
        Assert.Equal(HttpStatusCode.Unauthorized, await DavAsync(_provider.TokenOf(Ann)));
        Assert.Equal("OK", await node.TryAsync(Ann, other.TokenOf(Ann)));
    }

    [Fact]
    public async Task A_member_opens_a_shared_mailbox_with_the_own_token()
    {
        var info = $"info@{_domain}";
        await node.OkAsync($"shared-mailbox add {info}");
        await node.OkAsync($"shared-mailbox add-member {info} {Ann}");

        Assert.Equal("OK", await node.TryAsync(info, _provider.TokenOf(Ann)));
        Assert.Equal("OK", await node.TryAsync($"{info}*{Ann}", _provider.TokenOf(Ann)));
        Assert.Equal("REFUSED", await node.TryAsync($"{info}*{Ann}", _provider.TokenOf(Bob)));
        Assert.Equal("REFUSED", await node.TryAsync(info, _provider.TokenOf(Bob)));
        Assert.Equal("REFUSED", await node.TryAsync(info, _provider.TokenOf(info)));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_new_key_works_at_once_and_cached_keys_outlast_an_outage()
    {
        var old = _provider.TokenOf(Ann);
        Assert.Equal("OK", await node.TryAsync(Ann, old));

        _provider.ReplaceKey();
        Assert.Equal("OK", await node.TryAsync(Ann, _provider.TokenOf(Ann)));
        _provider.Requests.Clear();
        var refusals = await Task.WhenAll(Enumerable.Range(0, 200).Select(
            _ => node.Service<TokenLogins>().CheckAsync(new(Ann, old)).AsTask()));
        Assert.All(refusals, answer => Assert.Null(Assert.IsType<SaslAnswer.Account>(answer).Identity));
        Assert.InRange(_provider.Requests.Count, 2, 20);

        _provider.Intercept = http => Task.FromResult((http.Response.StatusCode = 502) > 0);
        Assert.Equal("OK", await node.TryAsync(Ann, _provider.TokenOf(Ann)));
        Assert.Equal("UNAVAILABLE", await node.TryAsync(Ann, _provider.OpaqueTokenOf(Ann)));
    }

    [Theory]
    [InlineData(31, 32)]
    [InlineData(32, 31)]
    [InlineData(33, 32)]
    [InlineData(33, 33)]
    [Trait("Tier", "full")]
    public async Task A_key_whose_coordinates_are_written_as_integers_is_accepted(int xBytes, int yBytes)
    {
        static byte[] AsInteger(byte[]? coordinate) =>
            new BigInteger(coordinate, isUnsigned: true, isBigEndian: true).ToByteArray(isBigEndian: true);

        _provider.WriteCoordinate = AsInteger;
        while (AsInteger(_provider.Point.X).Length != xBytes || AsInteger(_provider.Point.Y).Length != yBytes)
        {
            _provider.ReplaceKey();
        }

        Assert.Equal("OK", await node.TryAsync(Ann, _provider.TokenOf(Ann)));
    }

    [Fact]
    public async Task A_provider_that_hangs_delays_no_other_tenant_and_holds_a_bounded_number_of_logins()
    {
        await using var other = await TestProvider.StartAsync();
        var outsider = $"ann@{await node.AddTenantAsync(other)}";
        Assert.Equal("OK", await node.TryAsync(Ann, _provider.TokenOf(Ann)));
        var release = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _provider.Intercept = _ => release.Task;

        var waiting = Enumerable.Range(0, 100).Select(
            number => node.Service<TokenLogins>().CheckAsync(new(Ann, $"token{number}")).AsTask()).ToArray();

        await Until.TrueAsync(() => waiting.Count(login => login.IsCompleted) == 36);
        Assert.Equal("OK", await node.TryAsync(outsider, other.OpaqueTokenOf(outsider)));
        release.SetResult(false);
        Assert.Equal(36, (await Task.WhenAll(waiting)).Count(answer => answer is SaslAnswer.Unavailable));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Expired_tokens_lock_nobody_out_and_forged_ones_do()
    {
        for (var attempt = 0; attempt <= SignOnNode.FailuresPerUserMax; attempt++)
        {
            Assert.Equal("REFUSED", await node.TryAsync(Ann, _provider.TokenOf(Ann, """{"exp":1700000000}""")));
            await node.TryAsync(Bob, _provider.TokenOf(Bob, """{"aud":"other"}"""));
        }

        Assert.Equal("OK", await node.TryAsync(Ann, _provider.TokenOf(Ann)));
        Assert.Equal("UNAVAILABLE", await node.TryAsync(Bob, _provider.TokenOf(Bob)));
    }

    [Theory]
    [InlineData("user suspend ann@{0}")]
    [InlineData("sso unlink ann@{0}")]
    [InlineData("sso remove --tenant {0}")]
    [InlineData("sso set --tenant {0} --subject-claim oid")]
    public async Task An_open_session_ends_with_the_right_to_it(string command)
    {
        using var client = await node.ConnectAsync(new ImapClient(), "imap");
        await client.AuthenticateAsync(new SaslMechanismOAuthBearer(Ann, _provider.TokenOf(Ann)), Cancelled);
        await node.OkAsync($"user passwd {Ann} --password", "another password");
        await client.NoOpAsync(Cancelled);

        await node.OkAsync(command.Replace("{0}", _domain, StringComparison.Ordinal));

        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => client.NoOpAsync(Cancelled)) != null);
        Assert.False(client.IsConnected);
    }

    [Fact]
    public async Task If_single_sign_on_is_required_app_passwords_and_tokens_serve_mail_clients()
    {
        var phone = await node.Service<AppPasswordOperations>().AddAsync(Caller.Host, Ann, new("phone"), Cancelled);
        using var open = await node.LogInAsync(Ann);

        await node.OkAsync($"sso set --tenant {_domain} --required on");

        await Until.TrueAsync(async () => await Record.ExceptionAsync(() => open.NoOpAsync(Cancelled)) != null);
        await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync(Ann));
        using var scram = await node.ConnectAsync(new ImapClient(), "imap");
        await Assert.ThrowsAsync<AuthenticationException>(
            () => scram.AuthenticateAsync(new SaslMechanismScramSha256(Ann, ManagedNode.Password), Cancelled));
        (await node.LogInAsync(Ann, phone.Value!.Password)).Dispose();
        Assert.Equal("OK", await node.TryAsync(Ann, _provider.TokenOf(Ann)));
    }

    [Fact]
    public async Task An_opaque_token_without_a_user_goes_only_to_the_provider_of_the_host_name()
    {
        await using var other = await TestProvider.StartAsync();
        var outsider = $"ann@{await node.AddTenantAsync(other)}";
        var token = _provider.OpaqueTokenOf(Ann);

        Assert.Equal(HttpStatusCode.Unauthorized, await DavAsync(token, owner: outsider));
        Assert.Equal(HttpStatusCode.MultiStatus, await DavAsync(token, host: $"mail.{_domain}"));
        Assert.Empty(other.Requests);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_Jmap_event_stream_ends_when_its_token_is_no_longer_valid()
    {
        using var client = new HttpClient { BaseAddress = node.Web };
        client.DefaultRequestHeaders.Authorization = new("Bearer", _provider.TokenOf(Ann));
        using var events = new StreamReader(await client.GetStreamAsync("jmap/events?types=Email&ping=1", Cancelled));
        Assert.Equal("event: ping", await events.ReadLineAsync(Cancelled));

        await node.SetAsync(_domain, new(_provider.Issuer, "console", TestProvider.Secret, "another-audience"));
        await events.ReadToEndAsync(Cancelled).WaitAsync(TimeSpan.FromMinutes(2), Cancelled);
    }

    private async Task<HttpStatusCode> DavAsync(string token, string? host = null, string? owner = null)
    {
        using var client = new HttpClient { BaseAddress = node.Web };
        using var request = new HttpRequestMessage(new("PROPFIND"), $"dav/calendars/{owner ?? Ann}/");
        (request.Headers.Authorization, request.Headers.Host) = (new("Bearer", token), host);
        request.Headers.Add("Depth", "0");
        using var response = await client.SendAsync(request, Cancelled);
        return response.StatusCode;
    }

    private async Task<string> LogInToSieveAsync(string token)
    {
        using var tcp = new TcpClient(TestClient.EndPoint);
        await tcp.ConnectAsync(node.EndpointOf("sieve"), Cancelled);
        await AskAsync(tcp.GetStream(), "");
        await AskAsync(tcp.GetStream(), "STARTTLS\r\n");
#pragma warning disable CA5359 // The node has a self-signed certificate.
        await using var tls = new SslStream(tcp.GetStream(), false, (_, _, _, _) => true);
#pragma warning restore CA5359
        await tls.AuthenticateAsClientAsync("localhost");
        await AskAsync(tls, "");
        var response = Convert.ToBase64String(Encoding.ASCII.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001"));
        return await AskAsync(tls, $"AUTHENTICATE \"OAUTHBEARER\" {{{response.Length}+}}\r\n{response}\r\n");

        static async Task<string> AskAsync(Stream stream, string command)
        {
            await stream.WriteAsync(Encoding.ASCII.GetBytes(command), Cancelled);
            using var reader = new StreamReader(stream, leaveOpen: true);
            var line = "\"";
            while (line.StartsWith('"'))
            {
                line = await reader.ReadLineAsync(Cancelled) ?? "";
            }

            return line;
        }
    }
}
