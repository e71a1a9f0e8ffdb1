using System.Net;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Frontend.Tests.Conformance;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

public sealed class ResetRequestTests
{
    private readonly ManualTime _time = new();
    private readonly TaskCompletionSource _slow = new();
    private readonly ResetRequests _requests;
    private int _clients;

    public ResetRequestTests() => _requests = new(_time);

    [Fact]
    public async Task Quick_failed_and_slow_work_get_the_same_answer_after_the_same_pause()
    {
        List<Task<bool>> answers = [AddAsync(Task.CompletedTask), AddAsync(Task.FromException(new IOException()))];
        await Assert.ThrowsAsync<IOException>(_requests.FinishAsync);
        answers.Add(AddAsync(_slow.Task));

        _time.Advance(ResetRequests.Pause - TimeSpan.FromMilliseconds(1));
        Assert.DoesNotContain(answers, answer => answer.IsCompleted);
        _time.Advance(TimeSpan.FromMilliseconds(1));

        Assert.DoesNotContain(false, await Task.WhenAll(answers));
    }

    [Fact]
    public async Task Work_that_outlasts_its_answer_is_bounded_and_can_be_awaited()
    {
        var answers = Task.WhenAll(Enumerable.Range(0, ResetRequests.RunningMax).Select(_ => AddAsync(_slow.Task)));
        _time.Advance(ResetRequests.Pause);
        Assert.DoesNotContain(false, await answers);

        Assert.False(await AddAsync(Task.CompletedTask));
        var finished = _requests.FinishAsync();
        Assert.False(finished.IsCompleted);
        _slow.SetResult();
        await finished;

        var next = AddAsync(Task.CompletedTask);
        _time.Advance(ResetRequests.Pause);
        Assert.True(await next);
    }

    private Task<bool> AddAsync(Task work) =>
        _requests.TryAddAsync(new IPAddress(++_clients), () => work, TestContext.Current.CancellationToken);
}
