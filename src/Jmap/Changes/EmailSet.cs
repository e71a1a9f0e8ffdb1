using System.Text;
using MailCluster.Actors.Sharing;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>Email/set (RFC 8621 §4.6).</summary>
internal sealed class EmailSet(NewEmails creations, DestroyedDrafts drafts, JmapFeatures features)
{
    private static readonly JmapError DraftIsKept =
        JmapError.Forbidden("The draft was kept, because an Email that may replace it could not be created.");

    public async ValueTask<MethodResult> RunAsync(JmapCall call)
    {
        var set = new SetCall(call);

        // An implicit call destroys only what has been sent or copied.
        var followsFailure = call.Request.UnsavedEmails > 0 && !call.IsImplicit;
        call.Request.UnsavedEmails += set.Create.Objects.Length;
        if (set.Check() is { } invalid)
        {
            return invalid;
        }

        var writer = new AccountWriter(call, set.IfInState);
        var replaced = set.OnlyDestroyed.ToDictionary(static id => id, Removal);
        await creations.ComposeAsync(writer, set.Create, [.. replaced.Values]);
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
        EmailWrite[] removals = [.. set.Destroy.Select(id => replaced.GetValueOrDefault(id) ?? Removal(id))];
        await EmailWrite.RunAsync(writer, Array.FindAll(removals, static write => !write.IsSettled), removals.Length);
        Array.ForEach(removals, write => set.ReportDestroy(write.Key, write.Error));
        if (writer.Failure is null)
        {
            var removed = removals.Where(static write => write.Error is null).Select(static write => write.Edit!);
            await drafts.KeepAsync(call, removed.Where(IsOfDraft).Select(static edit => edit.Message));
        }

        return await writer.RespondAsync(set.Respond);

        EmailWrite Removal(string id) => RemovalOf(id, () => followsFailure || set.Create.HasFailures);
    }

    /// <summary>A call does not say which new Email replaces which draft, so one failure keeps all drafts.</summary>
    private static EmailWrite RemovalOf(string id, Func<bool> keepsDrafts) => new(id, Ids.Email(id), (account, email) =>
    {
        if (email is null)
        {
            return (JmapError.NotFound, null);
        }

        var edit = new EmailValues([], [.. email.Keywords]).Change(email, account)!;
        return (keepsDrafts() && IsOfDraft(edit) ? DraftIsKept : null, edit);
    });

    private static bool IsOfDraft(MessageEdit removal) =>
        removal.Removed.Any(place => DraftRule.IsDraft(removal.Message.Flags, place.Folder));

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
