using System.Net;
using System.Net.Sockets;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Conformance;
using MailCluster.Remote.Acme;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.Certificates;

/// <summary>Tests a CA that is down, applies rate limits, or answers wrongly.</summary>
public sealed class AuthorityFaultTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_CA_that_is_down_is_tried_with_one_backoff_for_all_domains()
    {
        await using var rig = await AcmeRig.StartAsync();
        for (var number = 0; number < 5; number++)
        {
            await rig.AddDomainAsync($"d{number}.test", "mail");
        }

        rig.Ca.Fault = (_, _) => throw new HttpRequestException("Connection refused");
        await rig.RunAsync(Hour);

        Assert.InRange(rig.Ca.Requests.Count, 8, 12);
        await rig.AssertStateAsync(AcmeRig.Host, "failed", "Could not reach the CA at ca.test: Connection refused.");
        Assert.Contains("Connection refused", (await rig.StateAsync("mail.d4.test")).Why, StringComparison.Ordinal);

        rig.Ca.Fault = (_, _) => null;
        await rig.RunAsync(TimeSpan.FromMinutes(16));
        Assert.Empty((await rig.ListAsync(onlyStuck: true)).Items);
        Assert.Equal(6, rig.Ca.Orders.Count);
    }

    [Fact]
    public async Task A_CA_that_accepts_and_stays_silent_times_out()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var time = new ManualTime();
        using var http = new AcmeHttp(new SocketsHttpHandler { UseProxy = false }, time);

        var request = http.SendAsync(HttpMethod.Get, $"https://{listener.LocalEndpoint}/directory", null, Token);
        using var accepted = await listener.AcceptSocketAsync(Token);
        time.Advance(AcmeHttp.Timeout);

        var error = await Assert.ThrowsAsync<AcmeException>(() => request);
        Assert.Equal(AcmeFailure.Unavailable, error.Failure);
        Assert.Contains("did not answer in time", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_old_certificate_is_served_and_reported_while_its_renewal_fails()
    {
        await using var rig = await AcmeRig.StartAsync();
        rig.Ca.Lifetime = TimeSpan.FromHours(10);
        await rig.RunAsync();
        var served = await rig.ServedAsync(AcmeRig.Host);
        rig.Ca.Fault = (_, _) => MockCa.Problem(503, "serverInternal", "Down for maintenance");

        await rig.RunAsync(7 * Hour);
        await rig.AssertStateAsync(AcmeRig.Host, "valid", "Down for maintenance");
        await rig.RunAsync(2 * Hour);
        await rig.AssertStateAsync(AcmeRig.Host, "expiring", "Down for maintenance");
        await rig.RunAsync(2 * Hour);
        await rig.AssertStateAsync(AcmeRig.Host, "expired", "Down for maintenance");
        Assert.Same(served, await rig.ServedAsync(AcmeRig.Host));
    }

    [Theory]
    [InlineData(429, false)]
    [InlineData(429, true)]
    [InlineData(503, false)]
    public async Task Retry_after_for_the_account_outlasts_a_restart_and_a_tenants_renewal(
        int status, bool isDate)
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.AddDomainAsync("a.test", "mail");
        var until = rig.Clock.Now + (3 * Hour);
        rig.Ca.Fault = (resource, _) =>
        {
            var limit = MockCa.Problem(status, status == 429 ? "rateLimited" : "serverInternal", "from this account");
            limit.Headers.RetryAfter = isDate ? new(until) : new(3 * Hour);
            return resource == "new" ? limit : null;
        };
        await rig.RunAsync();
        rig.Ca.Fault = (_, _) => null;
        rig.Ca.Requests.Clear();

        await rig.RestartAsync();
        var tenant = await rig.TenantAsync("a.test");
        Assert.Null(await rig.Get<CertificateOperations>().RenewAsync(tenant, "a.test", Token));
        await rig.RunAsync(4 * Hour);

        Assert.Equal(until, rig.Ca.Requests[0].At);
        Assert.Equal(2, rig.Ca.Orders.Count(order => order.Certificate is not null));
    }

    [Theory]
    [InlineData(429, "rateLimited", "too many certificates already issued for \"a.test\"", 0)]
    [InlineData(429, "rateLimited", "slow down", 30)]
    [InlineData(400, "rejectedIdentifier", "forbidden by policy", 0)]
    [InlineData(500, "serverInternal", "failed", 0)]
    public async Task An_error_for_one_domain_holds_up_no_other(int status, string type, string detail, int seconds)
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.AddDomainAsync("a.test", "mail");
        var tries = 0;
        rig.Ca.Fault = (_, payload) => payload.Contains("mail.a.test", StringComparison.Ordinal) && ++tries > 0
            ? MockCa.Problem(status, type, detail, status == 429 ? 24 * Hour : null)
            : null;
        await rig.RunAsync(TimeSpan.FromSeconds(seconds + 1));

        await rig.AddDomainAsync("b.test", "mail");
        await rig.RunAsync();

        await rig.AssertStateAsync("mail.b.test", "valid");
        await rig.AssertStateAsync("mail.a.test", "failed", detail);
        Assert.Null(await rig.Get<CertificateOperations>().RenewAsync(Caller.Host, "a.test", Token));
        await rig.RunAsync();
        Assert.Equal(2, tries);
    }

    [Fact]
    public async Task A_rate_limit_of_unknown_scope_pauses_all_orders_once_it_hits_a_second_domain()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.AddDomainAsync("a.test", "mail");
        await rig.AddDomainAsync("b.test", "mail");
        rig.Ca.Fault = (resource, _) => resource == "new" ? MockCa.Problem(429, "rateLimited", "no", 2 * Hour) : null;

        await rig.RunAsync(Hour);

        Assert.Equal(2, rig.Ca.Requests.Count(request => request.Resource == "new"));
    }

    [Fact]
    public async Task A_name_that_the_CA_refuses_is_left_out()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.AddDomainAsync("a.test", "mail", "mta-sts");
        var subproblems = new[] { new { detail = "CAA", identifier = new { value = "mta-sts.a.test" } } };
        rig.Ca.Fault = (_, payload) => payload.Contains("mta-sts.a.test", StringComparison.Ordinal)
            ? MockCa.Json(new { subproblems }, status: 400)
            : null;

        await rig.RunAsync();

        await rig.AssertStateAsync("mail.a.test", "valid");
        await rig.AssertStateAsync("mta-sts.a.test", "failed", "The CA refuses the name (CAA)");
    }

    [Fact]
    public async Task A_rejected_nonce_is_retried_a_limited_number_of_times()
    {
        await using var rig = await AcmeRig.StartAsync();
        var rejections = AcmeClient.NonceTriesMax + 3;
        rig.Ca.Fault = (resource, _) =>
            resource == "finalize" && rejections-- > 0 ? MockCa.Problem(400, "badNonce", "stale") : null;

        await rig.RunAsync();
        await rig.AssertStateAsync(AcmeRig.Host, "failed", "badNonce");
        await rig.RunAsync(TimeSpan.FromMinutes(1));

        await rig.AssertStateAsync(AcmeRig.Host, "valid");
        Assert.Single(rig.Ca.Orders);
    }

    [Fact]
    public async Task An_order_is_not_polled_before_its_retry_after()
    {
        await using var rig = await AcmeRig.StartAsync();
        var processing =
            MockCa.Json(new { status = "processing", authorizations = Array.Empty<string>(), finalize = "" });
        processing.Headers.RetryAfter = new(Hour);
        rig.Ca.Fault = (resource, _) => resource == "finalize" ? processing : null;
        await rig.RunAsync();
        var finalized = rig.Ca.Requests[^1].At;
        rig.Ca.Fault = (_, _) => null;
        rig.Ca.Requests.Clear();

        await rig.RunAsync(Hour);

        Assert.Equal(finalized + Hour, rig.Ca.Requests[0].At);
        await rig.AssertStateAsync(AcmeRig.Host, "valid");
    }

    [Fact]
    public async Task An_account_that_the_CA_has_forgotten_is_registered_again()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.RunAsync();
        var isKnown = false;
        rig.Ca.Fault = (resource, _) => (isKnown |= resource == "account") || resource is "directory" or "nonce"
            ? null : MockCa.Problem(400, "accountDoesNotExist", "unknown");
        await rig.AddDomainAsync("a.test", "mail");

        await rig.RunAsync();

        await rig.AssertStateAsync("mail.a.test", "valid");
    }

    [Theory]
    [InlineData("directory", "<html>Welcome</html>", "is not an ACME directory")]
    [InlineData("directory", null, "Could not reach the CA")]
    [InlineData("directory", """{"newNonce":"http://ca.test/n","newAccount":"x","newOrder":"x"}""", "not use HTTPS")]
    [InlineData(
        "directory", """{"newNonce":"x","newAccount":"x","newOrder":"x","meta":{"externalAccountRequired":true}}""",
        "Set Acme.ExternalAccountKeyId")]
    [InlineData("order", """{"status":null}""", "not valid ACME")]
    [InlineData("certificate", "no certificate", "not in PEM form")]
    public async Task A_wrong_response_gets_a_clear_message(string faulty, string? body, string message)
    {
        await using var rig = await AcmeRig.StartAsync();
        rig.Ca.Fault = (resource, _) =>
            resource == faulty ? new() { Content = new StringContent(body ?? new string(' ', 1 << 20)) } : null;

        await rig.RunAsync();

        await rig.AssertStateAsync(AcmeRig.Host, "failed", message);
    }

    [Fact]
    public async Task A_certificate_for_another_key_does_not_replace_the_working_one()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.RunAsync();
        var served = await rig.ServedAsync(AcmeRig.Host);
        rig.Ca.Fault = (resource, _) =>
            resource == "certificate" ? new() { Content = new StringContent(rig.Ca.Orders[0].Certificate!) } : null;

        Assert.Null(await rig.Get<CertificateOperations>().RenewAsync(Caller.Host, AcmeRig.Host, Token));
        await rig.RunAsync();

        await rig.AssertStateAsync(AcmeRig.Host, "valid", "is for another key");
        Assert.Same(served, await rig.ServedAsync(AcmeRig.Host));
    }
}
