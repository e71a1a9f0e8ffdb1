using System.Text;
using MailCluster.Actors.Mailboxes.Access;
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

    private static readonly string[] MutableProperties = ["keywords", "mailboxIds"];

    /// <summary>Creates, then updates, then destroys Emails.</summary>
    /// <remarks>
    /// A client saves a draft by creating a new Email and destroying the old one. The request does not say which new
    /// Email replaces which draft. So once a creation has failed, no draft is destroyed.
    /// </remarks>
    public async ValueTask<MethodResult> RunAsync(JmapCall call)
    {
        var set = new SetCall(call);

        // An implicit call destroys only Emails that have been sent or copied, so it need not keep drafts.
        var followsFailedCreation = call.Request.UnsavedEmails > 0 && !call.IsImplicit;

        // Each creation counts as unsaved until NewEmails has stored it.
        call.Request.UnsavedEmails += set.Create.Objects.Length;
        if (set.Check() is { } invalid)
        {
            return invalid;
        }

        // These removals may share the commit of the creations, so that a draft is replaced atomically.
        var earlyRemovals = set.OnlyDestroyed.ToDictionary(static id => id, NewRemoval);
        var writer = new AccountWriter(call, set.IfInState);
        await creations.ComposeAsync(writer, set.Create, [.. earlyRemovals.Values]);

        await UpdateAsync(writer, set);

        EmailWrite[] removals = [.. set.Destroy.Select(id => earlyRemovals.GetValueOrDefault(id) ?? NewRemoval(id))];
        await DestroyAsync(writer, set, removals);
        return await writer.RespondAsync(set.Respond);

        EmailWrite NewRemoval(string id) => new(id, Ids.Email(id), (account, email) =>
            PlanRemoval(account, email, keepsDrafts: followsFailedCreation || set.Create.HasFailures));
    }

    private async ValueTask UpdateAsync(AccountWriter writer, SetCall set)
    {
        var call = writer.Call;
        List<EmailWrite> updates = [];
        foreach (var (id, patch) in set.Update.DistinctBy(static one => one.Id))
        {
            var immutable = await ReadImmutableAsync(call, id, patch);
            EmailPlanner planner = (account, email) => PlanUpdate(call.Request, account, email, patch, immutable);
            updates.Add(new(id, Ids.Email(id), planner));
        }

        await EmailWrite.RunAsync(writer, [.. updates], total: updates.Count);
        foreach (var update in updates)
        {
            set.ReportUpdate(update.Key, update.Error);
        }
    }

    private async ValueTask DestroyAsync(AccountWriter writer, SetCall set, EmailWrite[] removals)
    {
        var remaining = Array.FindAll(removals, static removal => !removal.IsSettled);
        await EmailWrite.RunAsync(writer, remaining, total: removals.Length);
        foreach (var removal in removals)
        {
            set.ReportDestroy(removal.Key, removal.Error);
        }

        if (writer.Failure is null)
        {
            // A client may still name the attachments of a destroyed draft when it saves the next version.
            var destroyedDrafts = removals
                .Where(static removal => removal.Error is null && IsOfDraft(removal.Edit!))
                .Select(static removal => removal.Edit!.Message);
            await drafts.KeepAsync(writer.Call, destroyedDrafts);
        }
    }

    private static EmailPlan PlanRemoval(MailAccount account, StoredEmail? email, bool keepsDrafts)
    {
        if (email is null)
        {
            return EmailPlan.Refuse(JmapError.NotFound);
        }

        // An Email is destroyed by taking it out of all its folders.
        var inNoFolder = new EmailValues(Folders: [], [.. email.Keywords]);
        var edit = inNoFolder.Change(email, account)!;
        var error = keepsDrafts && IsOfDraft(edit) ? DraftIsKept : null;
        return new(error, edit);
    }

    private static bool IsOfDraft(MessageEdit removal) =>
        removal.Removed.Any(place => DraftRule.IsDraft(removal.Message.Flags, place.Folder));

    /// <summary>Applies the patch to the Email's JSON, and derives the edit from the result.</summary>
    private static EmailPlan PlanUpdate(
        JmapRequest request, MailAccount account, StoredEmail? email, JsonObject patch, JsonObject immutable)
    {
        if (email is null)
        {
            return EmailPlan.Refuse(JmapError.NotFound);
        }

        var current = immutable.DeepClone().AsObject();
        current["keywords"] = email.Keywords.ToJsonSet();
        current["mailboxIds"] = email.Folders.Select(Ids.Of).ToJsonSet();
        var patched = JsonPatch.Apply(current, Normalize(patch, request));
        if (patched.Value is null)
        {
            return EmailPlan.Refuse(patched.Error);
        }

        var fields = new JsonFields(patched.Value);
        fields.RequireUnchanged(immutable, immutable.Select(static one => one.Key));
        var values = EmailValues.Read(fields, request, account, defaultKeywords: []);
        var error = fields.CheckProperties() ?? values.OverLimit;
        if (error is not null)
        {
            return EmailPlan.Refuse(error);
        }

        return new(Error: null, values.Change(email, account));
    }

    /// <summary>Puts a patch's keywords into lowercase and resolves its creation ids, as in the Email.</summary>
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

    /// <summary>
    /// Reads the immutable properties that a patch names, which it may do with their present values (RFC 8620 §5.3).
    /// The result is empty if the Email or one of the properties is unknown.
    /// </summary>
    private async ValueTask<JsonObject> ReadImmutableAsync(JmapCall call, string id, JsonObject patch)
    {
        string[] properties = [.. patch.Select(static one => one.Key.Split('/')[0]).Except(MutableProperties)];
        if (properties is [])
        {
            return [];
        }

        var arguments = new JsonObject { ["ids"] = new[] { id }.ToJson(), ["properties"] = properties.ToJson() };
        var get = features.All.SelectMany(static one => one.Methods).First(static one => one.Name == "Email/get");
        var result = await get.RunAsync(new JmapCall(call.Request, call.Account, new(arguments)));
        return result.Value?["list"] is JsonArray and [JsonObject found] ? found : [];
    }
}
