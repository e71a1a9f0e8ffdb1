using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Options;
using MailCluster.Shared;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>Tests how timeouts affect a connection whose message is being committed (I1).</summary>
[Trait("Requirement", "OXSMTP-EV-18")]
public sealed class AcceptClockTests : IClassFixture<RunningNode>, IDisposable
{
    private static readonly TimeSpan Whole = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly SeededScheduler _scheduler = new(1);
    private readonly CommitBinding _binding = new(new BindingEdge(
        "commits", "smtp", [], BindingTls.None, [], Whole, TimeSpan.FromHours(1), new ConnectionSlots(null)));

    private readonly IdleClock _clock;
    private readonly PipeClient _client;

    public AcceptClockTests(RunningNode node)
    {
        _clock = new IdleClock(_scheduler.Time);
        _client = new PipeClient(node, _binding, _clock);
    }

    public void Dispose() => _clock.Dispose();

    [Fact]
    public async Task A_connection_that_expires_during_acceptance_skips_the_delivery_wait()
    {
        await BeginCommitAsync();
        Assert.False(_binding.Hurry.IsCancellationRequested);
        _scheduler.Advance(Whole + IdleClock.Resolution);
        Assert.True(_binding.Hurry.WaitHandle.WaitOne(Timeout));
        _scheduler.Advance(TimeSpan.FromHours(1));
        Assert.False(_client.IsAborted);
        Assert.False(_client.Ended.IsCompleted);
    }

    [Fact]
    public void The_timeout_for_the_last_line_starts_at_the_reply()
    {
        var clocks = new ConnectionClocks(0, Whole) { InactivityTimeout = TimeSpan.FromHours(1) };
        clocks.BeginCommit();
        Assert.Equal(DueNow.LastLine, clocks.Look(600_000, isClientSlow: false));
        Assert.Equal(DueNow.Nothing, clocks.Look(900_000, isClientSlow: false));

        clocks.EndCommit(1_000_000);
        Assert.Equal(DueNow.Nothing, clocks.Look(1_004_999, isClientSlow: false));
        Assert.Equal(DueNow.Cut, clocks.Look(1_005_000, isClientSlow: false));
        Assert.Equal(TimerWheel.Never, clocks.Next);
    }

    [Fact]
    public async Task A_drain_skips_the_delivery_wait_for_current_and_later_messages()
    {
        await BeginCommitAsync();
        var first = _binding.Hurry;
        _clock.RequestDrain();
        Assert.True(first.WaitHandle.WaitOne(Timeout));
        _binding.Commit.SetResult("250\r\n");
        Assert.Equal("250\r\n", await _client.ReadAsync());

        await SendCommitAsync();
        Assert.True(_binding.Hurry.IsCancellationRequested);
    }

    [Fact]
    public async Task The_answer_to_a_message_is_sent_although_the_connection_expired()
    {
        await BeginCommitAsync();
        _scheduler.Advance(Whole + IdleClock.Resolution);
        _binding.Commit.SetResult("250\r\n");

        Assert.Equal("250\r\n" + CommitBinding.LastLine, await _client.ReadAsync(CommitBinding.LastLine));
        Assert.Equal(ConnectionEndReason.ConnectionTimeout, await _client.Ended);
    }

    private async Task BeginCommitAsync()
    {
        Assert.Equal(CommitBinding.Greeting, await _client.ReadAsync());
        await SendCommitAsync();
    }

    /// <summary>The session may still be sending its last reply on another thread, and read the line later.</summary>
    private async Task SendCommitAsync()
    {
        var token = TestContext.Current.CancellationToken;
        await _client.SendAsync("commit\r\n");
        await _binding.Begun.Reader.ReadAsync(token).AsTask().WaitAsync(Timeout, token);
    }
}
