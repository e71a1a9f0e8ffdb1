using System.Text;
using MailCluster.Actors.Sharing;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>Email/set (RFC 8621 §4.6).</summary>
internal sealed class EmailSet(NewEmails creations, JmapFeatures features)
{
    public async ValueTask<MethodResult> RunAsync(JmapCall call)
    {
        var set = new SetCall(call);
        if (set.Check() is { } invalid)
        {
            return invalid;
        }

        var writer = new AccountWriter(call, set.IfInState);
        await creations.ComposeAsync(writer, set.Create);
        List<EmailWrite> updates = [];
        foreach (var (id, patch) in set.Update.DistinctBy(static one => one.Id))
        {
            string[] others = [.. patch.Select(static one => one.Key.Split('/')[0]).Except(["keywords", "mailboxIds"])];
            var immutable = others is [] ? null : await GetAsync(call, id, others);
            updates.Add(new(id, Ids.Email(id), (account, email) => email is null
                ? (JmapError.NotFound, null) : Update(call.Request, account, email, patch, immutable ?? [])));
        }

        await EmailWrite.RunAsync(writer, [.. updates], updates.Count);
        updates.ForEach(write => set.ReportUpdate(write.Key, write.Error));
        EmailWrite[] removals =
        [
            .. set.Destroy.Select(static id => new EmailWrite(id, Ids.Email(id), static (account, email) =>
                email is null ? (JmapError.NotFound, null) : (null, new EmailValues([], []).Change(email, account)))),
        ];
        await EmailWrite.RunAsync(writer, removals, removals.Length);
        Array.ForEach(removals, write => set.ReportDestroy(write.Key, write.Error));
        return await writer.RespondAsync(set.Respond);
    }

    private static (JmapError?, MessageEdit?) Update(
        JmapRequest request, MailAccount account, StoredEmail email, JsonObject patch, JsonObject immutable)
    {
        var current = immutable.DeepClone().AsObject();
        current["keywords"] = email.Keywords.ToJsonSet();
        current["mailboxIds"] = email.Folders.Select(Ids.Of).ToJsonSet();
        var patched = JsonPatch.Apply(current, Normalize(patch, request));
        if (patched.Value is null)
        {
            return (patched.Error, null);
        }

        var fields = new JsonFields(patched.Value);
        fields.RequireUnchanged(immutable, immutable.Select(static one => one.Key));
        var values = EmailValues.Read(fields, request, account, []);
        return (fields.CheckProperties() ?? values.OverLimit) is { } error
            ? (error, null) : (null, values.Change(email, account));
    }

    /// <summary>Writes the paths of a patch with the keys that the current Email has.</summary>
    private static JsonObject Normalize(JsonObject patch, JmapRequest request)
    {
        var normal = new JsonObject();
        foreach (var (path, value) in patch)
        {
            var key = path.Split('/', 2) switch
            {
                ["keywords", var keyword] when Ascii.IsValid(keyword) => path.ToLowerInvariant(),
                ["mailboxIds", var id] => $"mailboxIds/{request.Resolve(id)}",
                _ => path,
            };
            normal[key] = value?.DeepClone();
        }

        return normal;
    }

    /// <summary>Reads immutable properties, which a patch may repeat (RFC 8620 §5.3). Null if one is unknown.</summary>
    private async ValueTask<JsonObject?> GetAsync(JmapCall call, string id, string[] properties)
    {
        var arguments = new JsonObject { ["ids"] = new[] { id }.ToJson(), ["properties"] = properties.ToJson() };
        var get = features.All.SelectMany(static one => one.Methods).First(static one => one.Name == "Email/get");
        return (await get.RunAsync(new(call.Request, call.Account, new(arguments)))).Value?["list"]
            is JsonArray and [JsonObject found] ? found : null;
    }
}
