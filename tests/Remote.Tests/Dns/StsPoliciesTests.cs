using MailCluster.Actors.Storage;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Remote.Tests.Dns;

public sealed class StsPoliciesTests : IAsyncDisposable
{
    private readonly LoopbackDns _dns = new();
    private readonly Measured _measured = new();
    private readonly MovedTime _time = new();
    private readonly Texts _texts = new();
    private readonly SavedPolicies _store = new();
    private StsPolicies _policies;

    public StsPoliciesTests()
    {
        _policies = Start();
        SetId("1");
    }

    public async ValueTask DisposeAsync()
    {
        await _dns.DisposeAsync();
        _measured.Dispose();
    }

    [Fact]
    public async Task A_policy_is_fetched_once_and_again_when_its_id_changes()
    {
        _texts.Text = Policy("a.test");
        Assert.Equal(["a.test"], (await FindAsync())!.Exchangers);
        _texts.Text = Policy("b.test");
        _time.Move(TimeSpan.FromHours(1));
        Assert.Equal(["a.test"], (await FindAsync())!.Exchangers);
        Assert.Equal(1, _texts.Fetches);

        SetId("2");
        _time.Move(TimeSpan.FromHours(1));

        Assert.Equal(["b.test"], (await FindAsync())!.Exchangers);
        Assert.Equal(2, _measured["mailcluster.dns.mta_sts_fetches fetched"]);
    }

    [Fact]
    public async Task A_lookup_that_overtakes_the_prefetch_does_not_read_the_store_again()
    {
        // This caches the answer from DNS, so that the next lookup reaches the store at once.
        _store.IsUnavailable = true;
        await Assert.ThrowsAsync<StoreUnavailableException>(FindAsync);
        var answer = new TaskCompletionSource();
        _store.IsUnavailable = false;
        _store.Delay = answer.Task;
        _store.Reads = 0;

        var both = Task.WhenAll(_policies.PrefetchAsync("example.test"), FindAsync());
        answer.SetResult();
        await both;

        Assert.Equal(1, _store.Reads);
    }

    [Fact]
    public async Task A_policy_is_renewed_after_a_day_although_its_id_is_the_same()
    {
        _texts.Text = Policy("a.test");
        await FindAsync();
        _texts.Text = Policy("b.test");
        _time.Move(TimeSpan.FromDays(1));

        Assert.Equal(["b.test"], (await FindAsync())!.Exchangers);
    }

    [Fact]
    public async Task After_a_restart_a_policy_holds_for_the_rest_of_its_time_although_its_record_is_gone()
    {
        _texts.Text = Policy("*.a.test", days: 10);
        var fetched = await FindAsync();
        _dns.Remove("_mta-sts.example.test");
        _time.Move(TimeSpan.FromDays(9));
        _policies = Start();

        var loaded = await FindAsync();
        Assert.Equal(["*.a.test"], loaded!.Exchangers);
        Assert.Equal(fetched!.Mode, loaded.Mode);
        _time.Move(TimeSpan.FromDays(2));
        Assert.Null(await FindAsync());
    }

    [Fact]
    public async Task A_store_outage_affects_only_uncached_domains()
    {
        _dns.Remove("_mta-sts.example.test");
        Assert.Null(await FindAsync());
        _store.IsUnavailable = true;
        Assert.Null(await FindAsync());

        _policies = Start();
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await FindAsync());
    }

    [Fact]
    public async Task Without_a_record_nothing_is_fetched()
    {
        _dns.Remove("_mta-sts.example.test");
        _texts.Text = Policy("a.test");

        Assert.Null(await FindAsync());
        Assert.Equal(0, _texts.Fetches);
    }

    [Theory]
    [InlineData(null, "failed")]
    [InlineData("<html>", "invalid")]
    public async Task The_last_good_policy_stays_in_force_for_its_time(string? later, string outcome)
    {
        _texts.Text = Policy("a.test", days: 10);
        await FindAsync();
        _texts.Text = later;
        SetId("2");
        _time.Move(TimeSpan.FromDays(5));
        Assert.Equal(["a.test"], (await FindAsync())!.Exchangers);
        Assert.Equal(1, _measured["mailcluster.dns.mta_sts_fetches " + outcome]);
        _time.Move(TimeSpan.FromDays(5) - TimeSpan.FromSeconds(1));
        Assert.Equal(["a.test"], (await FindAsync())!.Exchangers);

        _time.Move(TimeSpan.FromSeconds(1));

        Assert.Null(await FindAsync());
    }

    [Fact]
    public async Task A_policy_stays_in_force_when_its_record_is_gone()
    {
        _texts.Text = Policy("a.test");
        await FindAsync();
        _dns.Remove("_mta-sts.example.test");
        _time.Move(TimeSpan.FromHours(2));

        Assert.Equal(["a.test"], (await FindAsync())!.Exchangers);
    }

    [Fact]
    public async Task A_failed_fetch_starts_a_backoff()
    {
        Assert.Null(await FindAsync());
        _texts.Text = Policy("a.test");
        _time.Move(TimeSpan.FromMinutes(5) - TimeSpan.FromSeconds(1));
        Assert.Null(await FindAsync());
        Assert.Equal(1, _texts.Fetches);

        _time.Move(TimeSpan.FromSeconds(1));

        Assert.NotNull(await FindAsync());
    }

    [Fact]
    public async Task Concurrent_callers_share_one_fetch_and_can_cancel()
    {
        _texts.Text = Policy("a.test");
        var answerable = _texts.Hold();
        using var leaving = new CancellationTokenSource();
        var first = _policies.FindAsync("example.test", leaving.Token).AsTask();
        var second = FindAsync();
        await _texts.Asked;

        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        answerable.SetResult();

        Assert.NotNull(await second);
        Assert.Equal(1, _texts.Fetches);
    }

    private static string Policy(string exchanger, int days = 30) =>
        $"version: STSv1\nmode: enforce\nmx: {exchanger}\nmax_age: {days * 86_400}\n";

    private Task<StsPolicy?> FindAsync() =>
        _policies.FindAsync("example.test", TestContext.Current.CancellationToken).AsTask();

    private StsPolicies Start()
    {
        var lookup = new DnsLookup(
            new DnsOptions { Servers = [_dns.EndPoint], Timeout = TimeSpan.FromSeconds(60) }, _measured.Dns, _time);
        return new StsPolicies(new StsOptions(), lookup, _texts, _store, _measured.Dns, _time);
    }

    private void SetId(string id)
    {
        _dns.Remove("_mta-sts.example.test");
        _dns.AddText("_mta-sts.example.test", $"v=STSv1; id={id};");
    }

    private sealed class Texts : IStsSource
    {
        private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private Task _answerable = Task.CompletedTask;
        private int _fetches;

        public string? Text { get; set; }

        public int Fetches => Volatile.Read(ref _fetches);

        public Task Asked => _asked.Task;

        public TaskCompletionSource Hold()
        {
            var signal = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _answerable = signal.Task;
            return signal;
        }

        public async Task<string?> FetchAsync(string domain)
        {
            Interlocked.Increment(ref _fetches);
            _asked.TrySetResult();
            await _answerable;
            return Text;
        }
    }
}
