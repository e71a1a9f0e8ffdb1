using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Actors;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Webhooks;
using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Admin.Outbound.Webhooks;

/// <summary>
/// Delivers the queued events. Each webhook gets turns of its own, so a slow one delays neither mail nor another
/// webhook. An event stays queued until its success is stored, so it can arrive twice but is not lost.
/// </summary>
internal sealed class WebhookSender : IAsyncDisposable
{
    private const int WebhooksMax = 100;
    private const int TurnsPerWebhookMax = 8;
    private const int EventsPerTurn = 100;

    private static readonly TimeSpan s_poll = TimeSpan.FromSeconds(1);

    /// <summary>No further request is started in a turn after this time.</summary>
    private static readonly TimeSpan s_turnTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_lifetime = TimeSpan.FromDays(3);
    private static readonly TimeSpan s_pauseMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan s_retryAfterMax = TimeSpan.FromHours(1);

    /// <summary>The pauses between the attempts for one event. The last one repeats.</summary>
    private static readonly int[] s_retrySeconds = [5, 60, 300, 1800, 7200, 18_000, 36_000];

    private readonly List<(long Webhook, RunningTurn Turn)> _turns = [];
    private readonly WebhookStore _store;
    private readonly Func<WebhookClient> _client;
    private readonly TimeProvider _time;
    private readonly Counter<long> _results;

    public WebhookSender(WebhookStore store, Func<WebhookClient> client, IMeterFactory meters, TimeProvider time)
    {
        (_store, _client, _time) = (store, client, time);
        _results = meters.Create("MailCluster").CreateCounter<long>(
            "mailcluster.webhook.events", "{event}",
            "Attempts to deliver webhook events, by result. \"dropped\" counts events that were given up.")
            .WithSeries(("result", ["delivered", "failed", "dropped"]));
    }

    /// <summary>The value of "webhook-id". The time keeps it unique after a restore.</summary>
    public static string IdOf(QueuedEvent queued) =>
        FormattableString.Invariant($"evt_{queued.Created.ToUnixTimeMilliseconds():x}_{queued.Id:x}");

    public Job CreateJob() => new("webhooks", JobScope.Cluster, Job.IdleInterval, (_, stop) => StartTurnsAsync(stop))
    {
        FirstDelay = s_poll, Trigger = JobTrigger.Settings, HasOutsideEffects = true,
    };

    /// <summary>The job runner has cancelled the turns by now.</summary>
    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_turns.Select(static each => each.Turn.Work))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static byte[] BodyOf(QueuedEvent queued)
    {
        var data = JsonNode.Parse(queued.Data)!.AsObject();
        data.Insert(0, "tenant", queued.Tenant);
        return Encoding.UTF8.GetBytes(new JsonObject
        {
            ["type"] = queued.Type,
            ["timestamp"] = queued.Created.UtcDateTime.ToString("O", CultureInfo.InvariantCulture),
            ["data"] = data,
        }.ToJsonString());
    }

    private static WebhookTurn After(WebhookAnswer answer, WebhookTurn before, DateTimeOffset now)
    {
        var failures = answer.IsFault ? before.Failures + 1 : 0;
        if (!answer.ConcernsServer)
        {
            return new(now, failures, 0);
        }

        var pause = Math.Min(Math.Pow(2, Math.Min(before.Pauses, 20)), s_pauseMax.TotalSeconds);
        if (answer.Status is 429 or 503)
        {
            pause = Math.Clamp(answer.RetryAfter?.TotalSeconds ?? 0, pause, s_retryAfterMax.TotalSeconds);
        }

        var problem = answer.Status == 410 ? "The server answered 410 Gone." : null;
        return new(now.AddSeconds(pause), failures, before.Pauses + 1, problem);
    }

    private async Task<JobStep> StartTurnsAsync(CancellationToken stop)
    {
        var ended = _turns.FindAll(static each => each.Turn.Work.IsCompleted);
        _turns.RemoveAll(ended.Contains);
        var running = _turns.ToLookup(static each => each.Webhook, static each => each.Turn);
        var (isUsed, busy) = (await _store.IsUsedAsync(stop), running.Count);
        foreach (var webhook in isUsed ? await _store.ListDueAsync(_time.GetUtcNow(), 2 * WebhooksMax, stop) : [])
        {
            // While all slots are in use, no turn is overtaken, so that slow webhooks give theirs up.
            List<RunningTurn> slow = [.. running[webhook.Id]];
            if (busy < WebhooksMax && slow.Count < TurnsPerWebhookMax
                && slow.TrueForAll(one => one.TryOvertake(_time.GetUtcNow())))
            {
                var turn = new RunningTurn();
                turn.Work = TakeTurnAsync(webhook, turn, slow, stop);
                _turns.Add((webhook.Id, turn));
                busy += slow is [] ? 1 : 0;
            }
        }

        // The runner reports the failure of a turn.
        await Task.WhenAll(ended.Select(static each => each.Turn.Work));
        return isUsed ? JobStep.DoneFor(s_poll) : JobStep.Done;
    }

    /// <summary>A webhook whose turn throws is paused, or the runner's backoff would slow all the others.</summary>
    private async Task TakeTurnAsync(Webhook webhook, RunningTurn own, List<RunningTurn> slow, CancellationToken stop)
    {
        try
        {
            await SendAsync(webhook, own, slow, stop);
        }
        catch (Exception e) when (e is not (OperationCanceledException or StoreUnavailableException))
        {
            var now = _time.GetUtcNow();
            await _store.EndTurnAsync(
                webhook.Id, new(now + s_pauseMax, webhook.Failures, webhook.Pauses), [], now - s_lifetime, stop);
            throw;
        }
    }

    /// <summary>Sends due events one at a time, until the server is unavailable or the time is over.</summary>
    private async Task SendAsync(Webhook webhook, RunningTurn own, List<RunningTurn> slow, CancellationToken stop)
    {
        var (started, client) = (_time.GetUtcNow(), _client());
        var secrets = await _store.ReadSecretsAsync(webhook.Id, started, stop);
        var (turn, attempted) = (new WebhookTurn(started, webhook.Failures, webhook.Pauses), new List<QueuedEvent>());
        using var http = client.Guard.Open(isOfTenant: webhook.Tenant is not null);
        var due = secrets is [] ? [] : await _store.ListDueEventsAsync(
            webhook.Id, started, EventsPerTurn, [.. from one in slow from sent in one.Taken select sent.Id],
            [.. slow.Select(static one => one.Taken[^1].Type)], stop);
        if (due.IsEmpty)
        {
            return;
        }

        foreach (var queued in due.TakeWhile(next => own.TryBegin(next, _time.GetUtcNow())))
        {
            var answer = await client.PostAsync(http, webhook.Url, secrets, IdOf(queued), BodyOf(queued), stop);
            own.Answered();
            var now = _time.GetUtcNow();
            var isOver = answer.IsSuccess || queued.Type == WebhookQueue.TestType;
            var pause = s_retrySeconds[Math.Min(queued.Attempts, s_retrySeconds.Length - 1)];
            attempted.Add(queued with
            {
                Due = isOver ? null : now.AddSeconds(pause),
                Attempts = queued.Attempts + 1, Attempted = now, IsDelivered = answer.IsSuccess,
                Outcome = answer.Text,
            });
            Count(answer.IsSuccess ? "delivered" : "failed", 1);
            turn = After(answer, turn, now);
            if (answer.ConcernsServer || now - started > s_turnTime)
            {
                break;
            }
        }

        Count("dropped", await _store.EndTurnAsync(webhook.Id, turn, attempted, started - s_lifetime, stop));
    }

    private void Count(string result, int events) =>
        _results.Add(events, new KeyValuePair<string, object?>("result", result));
}
