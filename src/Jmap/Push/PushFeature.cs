using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Http;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Push;

/// <summary>The event source, PushSubscription/get and /set (RFC 8620 §7), and the VAPID key (RFC 9749).</summary>
internal sealed class PushFeature(
    EventStreams streams, Subscriptions subscriptions, StateWatches watches, PushClient client, TrialRestore trial,
    TimeProvider time) : JmapFeature
{
    /// <summary>Each creation sends a request to a URL that nobody has verified yet (RFC 8620 §8.6).</summary>
    private const int CreationsPerHour = 60;

    private const int TextMax = 255;
    private const int TypesMax = 64;

    private static readonly string[] Shown = ["id", "deviceClientId", "verificationCode", "expires", "types"];

    private readonly BoundedCache<(AccountId, long Hour), int> _creations = new(100_000, TimeSpan.FromHours(1), time);
    private readonly Lock _gate = new();

    public override IEnumerable<JmapMethod> Methods =>
    [
        new("PushSubscription/get", Capability.Core, GetAsync) { HasAccount = false },
        new("PushSubscription/set", Capability.Core, SetAsync) { HasAccount = false },
    ];

    public override IEnumerable<Capability> Capabilities =>
    [
        new(Capability.Vapid)
        {
            OfServerAsync = async () => new() { ["applicationServerKey"] = await client.GetPublicKeyAsync() },
            IsIn = static _ => false,
        },
    ];

    public override IEnumerable<JmapRoute> Routes => [new("GET", "events", ServeEventsAsync)];

    /// <summary>Like IDLE, an event stream lasts as long as its client wants.</summary>
    private async ValueTask<Problem?> ServeEventsAsync(JmapRequest request, string[] path)
    {
        using var wait = CommandWaits.Begin(WaitKind.Client);

        // Incoming mail wakes the stream, so its user does not pay for it (invariant I20).
        CommandWaits.Current?.Turn = null;
        return await streams.ServeAsync(request, path);
    }

    private static string IdOf(Subscription subscription) => Ids.Format('P', subscription.Row.Id);

    private static JsonObject Show(Subscription one) => new()
    {
        ["id"] = IdOf(one),
        ["deviceClientId"] = one.Device,
        ["verificationCode"] = one.IsVerified ? one.Code : null,
        ["expires"] = one.Row.Expires.ToUtcDate(),
        ["types"] = one.Types?.ToJson(),
    };

    private static PushEncryption? ReadKeys(JsonFields fields)
    {
        var given = fields.Map("keys");
        var keys = PushEncryption.Parse(given?["p256dh"].AsText() ?? "", given?["auth"].AsText() ?? "");
        if (given is not null && keys is null)
        {
            fields.Refuse("keys", "must have a P-256 key as p256dh and 16 bytes as auth, in base64url");
        }

        return keys;
    }

    private async ValueTask<Dictionary<string, Subscription>> ListAsync(SaslIdentity user)
    {
        var all = await subscriptions.ListAsync(user.Account);
        await subscriptions.PruneAsync(all);
        return all.Where(one => (one.Login.AppPassword, one.Login.Subject) == (user.AppPassword, user.ProviderSubject))
            .ToDictionary(IdOf);
    }

    private async ValueTask<MethodResult> GetAsync(JmapCall call)
    {
        // Some libraries add the account to every call.
        _ = call.Arguments.Node("accountId");
        var get = new GetCall(call, Shown, static name => name is "url" or "keys");
        var result = get.Check() ?? (get.Properties.Except(Shown).Any()
            ? JmapError.Forbidden("The url and the keys cannot be read.")
            : get.Respond("", (await ListAsync(call.Request.User)).Values.Select(Show)));
        result.Value?.Remove("state");
        return result;
    }

    private async ValueTask<MethodResult> SetAsync(JmapCall call)
    {
        _ = call.Arguments.Node("accountId");
        var set = new SetCall(call);
        if (set.Check() is { } invalid)
        {
            return invalid;
        }

        var own = await ListAsync(call.Request.User);
        await set.RunAsync(
            value => CreateAsync(call.Request.User, value, own),
            (id, patch) => own.TryGetValue(id, out var old)
                ? UpdateAsync(call.Request, old, patch) : new(JmapError.NotFound),
            async id => own.Remove(id, out var old) && await subscriptions.Store.RemoveAsync(old.Row)
                ? null : JmapError.NotFound);
        var response = set.Respond(null, "");
        response.Remove("oldState");
        response.Remove("newState");
        return response;
    }

    /// <summary>Reads the two properties that a client may change at any time.</summary>
    private Subscription Read(JsonFields fields, Subscription old)
    {
        var (types, expires, now) = (fields.Texts("types"), fields.UtcDate("expires"), time.GetUtcNow());
        if (types?.Length > TypesMax || types?.Any(static type => type.Length > TextMax) == true)
        {
            fields.Refuse("types", $"must have at most {TypesMax} names of types");
        }

        if (expires <= now)
        {
            fields.Refuse("expires", "must be in the future");
        }

        var latest = DateTimeOffset.FromUnixTimeSeconds((now + old.Login.LifetimeMax).ToUnixTimeSeconds());
        return old with { Types = types, Row = old.Row with { Expires = expires < latest ? expires.Value : latest } };
    }

    private async ValueTask<MethodResult> CreateAsync(
        SaslIdentity user, JsonObject value, Dictionary<string, Subscription> own)
    {
        var fields = new JsonFields(value);
        var made = Read(fields, new(
            await subscriptions.DescribeAsync(user), fields.RequiredText("deviceClientId"), fields.RequiredText("url"),
            ReadKeys(fields), null, RandomNumberGenerator.GetHexString(32, lowercase: true), IsVerified: false)
        {
            Row = new(user.Account, Random.Shared.NextInt64(1, long.MaxValue), default, "", ""),
        });
        if (made.Device.Length > TextMax)
        {
            fields.Refuse("deviceClientId", $"must have at most {TextMax} characters");
        }

        if (client.FindObstacle(made.Url) is { } obstacle)
        {
            fields.Refuse("url", $"is refused. {obstacle.TrimEnd('.')}");
        }

        var error = fields.CheckProperties()
            ?? (trial.IsOn ? JmapError.Forbidden("A trial restore sends no push messages.")
            : !TryCount(user.Account) ? new("rateLimit", $"A user can subscribe {CreationsPerHour} times in an hour.")
            : await subscriptions.Store.AddAsync(made.ToRow()) ? null
            : new("overQuota", $"A user can have {PushStore.PerUserMax} push subscriptions."));
        if (error is not null)
        {
            return error;
        }

        // The verification is sent only once, and the response does not wait for the push service (§7.2.2).
        own[IdOf(made)] = made;
        var verification = new JsonObject
        {
            ["@type"] = "PushVerification", ["pushSubscriptionId"] = IdOf(made), ["verificationCode"] = made.Code,
        };
        _ = client.PostAsync(made, verification, isUrgent: true);
        var created = Show(made);
        created["keys"] = null;
        value.Where(static one => one.Key is not ("id" or "expires")).ToList().ForEach(one => created.Remove(one.Key));
        return created;
    }

    private async ValueTask<MethodResult> UpdateAsync(JmapRequest request, Subscription old, JsonObject patch)
    {
        // The url and the keys are not in the object, so that a patch cannot test guesses of them.
        var (patched, invalid) = JsonPatch.Apply(Show(old), patch);
        if (patched is null)
        {
            return invalid;
        }

        var fields = new JsonFields(patched);
        fields.RequireUnchanged(Show(old), "id", "deviceClientId");
        if (patch.ContainsKey("url") || (patch.ContainsKey("keys") && old.Keys is not null))
        {
            fields.Refuse(patch.ContainsKey("url") ? "url" : "keys", "cannot be changed");
        }

        var code = fields.Text("verificationCode");
        if ((code is not null || old.IsVerified) && !CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes(code ?? ""), Encoding.UTF8.GetBytes(old.Code)))
        {
            fields.Refuse("verificationCode", "is not the code that was pushed");
        }

        var next = Read(fields, old with { IsVerified = code is not null });
        if (fields.CheckProperties() is { } error)
        {
            return error;
        }

        if (next.IsVerified && !old.IsVerified)
        {
            // Every change after this response is pushed, however late the sending node learns of the subscription.
            using var watch = watches.Add(request.User, static _ => true, static () => { });
            next.Row = next.Row with { Pushed = TypeState.Format(await watch.ReadAsync(request.Aborted)) };
        }

        return !await subscriptions.Store.UpdateAsync(next.ToRow()) ? JmapError.NotFound
            : next.Row.Expires == patched["expires"].AsDate() ? default(MethodResult)
            : new JsonObject { ["expires"] = next.Row.Expires.ToUtcDate() };
    }

    private bool TryCount(AccountId user)
    {
        lock (_gate)
        {
            var key = (user, time.GetUtcNow().ToUnixTimeSeconds() / 3600);
            var count = _creations.TryGet(key, out var before) ? before + 1 : 1;
            _creations.Set(key, count);
            return count <= CreationsPerHour;
        }
    }
}
