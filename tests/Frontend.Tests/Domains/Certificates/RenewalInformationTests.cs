using System.Buffers.Text;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.Certificates;

/// <summary>Tests renewal information (RFC 9773).</summary>
public sealed class RenewalInformationTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Theory]
    [InlineData(66, 20, 20)]
    [InlineData(66, 75, 75)]
    [InlineData(66, 95, 80)]
    [InlineData(30, 75, 30)]
    public async Task A_certificate_is_renewed_in_the_window_and_the_order_names_it(int percent, int from, int expected)
    {
        await using var rig = await AcmeRig.StartAsync($"Acme:RenewAtPercent={percent}");
        var start = rig.Clock.Now;
        Suggest(rig, () => rig.Ca.Orders[^1].At + (from * Hour));
        await rig.RunAsync();
        var id = $"AQID.{Base64Url.EncodeToString((await rig.ServedAsync(AcmeRig.Host)).SerialNumberBytes.Span)}";
        Assert.Equal($"/renewal/{id}", rig.Ca.Current.Path);

        await rig.RunAsync((expected + 2) * Hour);

        Assert.Equal([null, id], rig.Ca.Orders.Select(static order => order.Replaces));
        Assert.InRange((rig.Ca.Orders[1].At - start).TotalHours, expected, expected + 1.1);
    }

    [Fact]
    public async Task A_window_that_moves_into_the_past_is_followed_even_if_the_CA_refuses_replaces()
    {
        await using var rig = await AcmeRig.StartAsync();
        var (start, isRevoked) = (rig.Clock.Now, false);
        Suggest(rig, () => isRevoked && rig.Ca.Orders.Count == 1 ? start : start + (60 * Hour));
        await rig.RunAsync(3 * Hour);
        var usual = rig.Ca.Fault;
        rig.Ca.Fault = (resource, payload) => payload.Contains("replaces", StringComparison.Ordinal)
            ? MockCa.Problem(409, "alreadyReplaced", "no") : usual(resource, payload);
        isRevoked = true;

        await rig.RunAsync(2 * Hour);

        Assert.Equal(2, rig.Ca.Orders.Count(static order => order.Certificate is not null));
    }

    [Fact]
    public async Task A_window_that_is_always_open_does_not_use_up_the_orders()
    {
        await using var rig = await AcmeRig.StartAsync();
        Suggest(rig, () => rig.Clock.Now - (2 * Hour));

        await rig.RunAsync(12 * Hour);

        Assert.InRange(rig.Ca.Orders.Count, 2, 8);
    }

    [Theory]
    [InlineData(500)]
    [InlineData(404)]
    [InlineData(200)]
    public async Task Without_a_usable_window_the_usual_time_applies(int status)
    {
        await using var rig = await AcmeRig.StartAsync();
        (rig.Ca.HasRenewalInfo, rig.Ca.Lifetime) = (true, 100 * Hour);
        var start = rig.Clock.Now;
        rig.Ca.Fault = (resource, _) => resource == "renewal"
            ? MockCa.Json(new { suggestedWindow = new { start, end = start } }, null, status) : null;

        await rig.RunAsync(67 * Hour);

        Assert.Equal(66, (int)(rig.Ca.Orders[1].At - start).TotalHours);
        Assert.InRange(rig.Ca.Requests.Count(static request => request.Resource == "renewal"), 10, 20);
    }

    /// <summary>Certificates last 100 hours, and the window one.</summary>
    private static void Suggest(AcmeRig rig, Func<DateTimeOffset> start)
    {
        (rig.Ca.HasRenewalInfo, rig.Ca.Lifetime) = (true, 100 * Hour);
        rig.Ca.Fault = (resource, _) =>
        {
            if (resource != "renewal")
            {
                return null;
            }

            var response = MockCa.Json(new { suggestedWindow = new { start = start(), end = start() + Hour } });
            response.Headers.RetryAfter = new(2 * Hour);
            return response;
        };
    }
}
