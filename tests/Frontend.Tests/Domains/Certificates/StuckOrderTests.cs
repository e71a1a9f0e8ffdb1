using MailCluster.Admin.Domains.Certificates;
using MailCluster.Admin.Operations;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.Certificates;

/// <summary>Tests that no answer which RFC 8555 allows keeps a name from its certificate.</summary>
public sealed class StuckOrderTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Theory]
    [InlineData("pending")]
    [InlineData("processing")]
    [InlineData("invalid")]
    public async Task A_failed_challenge_in_a_pending_order_is_reported_and_the_other_port_is_tried(string status)
    {
        await using var rig = await AcmeRig.StartAsync();
        (rig.Ca.FailedChallengeStatus, rig.Ca.Validates) = (status, static (_, type) => type != "http-01");

        await rig.RunAsync();
        await rig.AssertStateAsync(AcmeRig.Host, "failed", "http-01 on port 80 (connection: Timeout");
        await rig.RunAsync(TimeSpan.FromMinutes(2));

        await rig.AssertStateAsync(AcmeRig.Host, "valid");
    }

    [Theory]
    [InlineData("new", "Cannot issue for \"mta-sts.a.test\".")]
    [InlineData("new", "Forbidden by policy")]
    [InlineData("finalize", "Rechecking CAA for mta-sts.a.test failed")]
    [InlineData("finalize", "Forbidden by policy")]
    public async Task A_name_that_is_refused_without_subproblems_is_left_out(string step, string detail)
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.RunAsync();
        await rig.AddDomainAsync("a.test", "mail", "mta-sts");
        rig.Ca.Fault = (resource, payload) => resource == step
            && (step == "new" ? payload : string.Concat(rig.Ca.Orders[^1].Names))
                .Contains("mta-sts", StringComparison.Ordinal)
            ? MockCa.Problem(400, "rejectedIdentifier", detail) : null;

        await rig.RunAsync(TimeSpan.FromMinutes(2));

        await rig.AssertStateAsync("mail.a.test", "valid");
        await rig.AssertStateAsync("mta-sts.a.test", "failed", detail.TrimEnd('.'));
    }

    [Fact]
    public async Task A_deactivated_account_is_replaced_by_one_with_a_new_key()
    {
        await using var rig = await AcmeRig.StartAsync();
        var (keys, isClosed) = (new HashSet<string>(), false);
        rig.Ca.Fault = (_, _) =>
        {
            isClosed &= !(rig.Ca.Current.Signer?["jwk"] is { } key && keys.Add(key.ToJsonString()));
            return isClosed && rig.Ca.Current.Signer is not null ? MockCa.Problem(401, "unauthorized", "closed") : null;
        };
        await rig.RunAsync();
        isClosed = true;

        await RenewAsync(rig);

        Assert.Equal((2, 2), (keys.Count, rig.Ca.Orders.Count(static order => order.Certificate is not null)));
    }

    [Theory]
    [InlineData("new", 1, 1)]
    [InlineData(null, 5, 15)]
    public async Task Other_unauthorized_errors_do_not_create_many_accounts(string? step, int least, int most)
    {
        await using var rig = await AcmeRig.StartAsync();
        var accounts = 0;
        rig.Ca.Fault = (resource, _) =>
        {
            accounts += rig.Ca.Current.Signer?["jwk"] is null ? 0 : 1;
            return resource == step || (step is null && rig.Ca.Current.Signer?["kid"] is not null)
                ? MockCa.Problem(403, "unauthorized", "no") : null;
        };

        await rig.RunAsync(TimeSpan.FromHours(1));

        Assert.InRange(accounts, least, most);
    }

    [Theory]
    [InlineData(429, "rateLimited", "new")]
    [InlineData(503, "serverInternal", "new")]
    [InlineData(503, "serverInternal", "order")]
    [InlineData(400, "malformed", "finalize")]
    public async Task Renew_acts_now_whatever_the_retry_after(int status, string type, string step)
    {
        await using var rig = await AcmeRig.StartAsync("Acme:MaxOrders=1");
        rig.Ca.Fault = (resource, _) =>
            resource == step ? MockCa.Problem(status, type, "for this account", 365 * Day) : null;
        await rig.RunAsync();
        rig.Ca.Fault = (_, _) => null;

        await RenewAsync(rig);

        await rig.AssertStateAsync(AcmeRig.Host, "valid");
    }

    [Fact]
    public async Task Renew_replaces_an_order_that_makes_no_progress()
    {
        await using var rig = await AcmeRig.StartAsync();
        rig.Ca.Fault = (_, _) => rig.Ca.Current.Path == "/order/0" ? Processing(TimeSpan.FromHours(1)) : null;
        await rig.RunAsync();

        await RenewAsync(rig);

        await rig.AssertStateAsync(AcmeRig.Host, "valid");
    }

    [Fact]
    public async Task A_poll_does_not_wait_a_day_and_a_rate_limit_does_not_wait_a_year()
    {
        await using var rig = await AcmeRig.StartAsync();
        var (limits, delays) = (1, 1);
        rig.Ca.Fault = (resource, _) =>
            resource == "new" && limits-- > 0 ? MockCa.Problem(429, "rateLimited", "no", 365 * Day)
            : resource == "order" && delays-- > 0 ? Processing(Day) : null;

        await rig.RunAsync(Day + TimeSpan.FromMinutes(1));

        await rig.AssertStateAsync(AcmeRig.Host, "valid");
    }

    [Fact]
    public async Task An_order_whose_URL_always_fails_is_replaced()
    {
        await using var rig = await AcmeRig.StartAsync();
        rig.Ca.Fault = (_, _) => rig.Ca.Current.Path == "/order/0" ? MockCa.Problem(503, "serverInternal", "no") : null;

        await rig.RunAsync(TimeSpan.FromHours(7));

        await rig.AssertStateAsync(AcmeRig.Host, "valid");
    }

    [Fact]
    public async Task The_reason_is_shown_whole_with_its_link()
    {
        await using var rig = await AcmeRig.StartAsync();
        var detail = string.Concat(Enumerable.Repeat("The terms have changed. ", 60)) + "Agree";
        rig.Ca.Fault = (resource, _) => resource != "new" ? null : MockCa.Json(
            new { type = "urn:ietf:params:acme:error:userActionRequired", detail, instance = "https://ca.test/terms" },
            status: 403);

        await rig.RunAsync();

        await rig.AssertStateAsync(AcmeRig.Host, "failed", $"{detail}; see https://ca.test/terms");
    }

    private static HttpResponseMessage Processing(TimeSpan retryAfter)
    {
        var order = MockCa.Json(new { status = "processing", authorizations = Array.Empty<string>(), finalize = "" });
        order.Headers.RetryAfter = new(retryAfter);
        return order;
    }

    private static async Task RenewAsync(AcmeRig rig)
    {
        Assert.Null(await rig.Get<CertificateOperations>().RenewAsync(
            Caller.Host, AcmeRig.Host, TestContext.Current.CancellationToken));
        await rig.RunAsync(TimeSpan.FromSeconds(4));
    }
}
