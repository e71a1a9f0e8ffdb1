using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Sending;

/// <summary>Builds the Email/set that follows an EmailSubmission/set (RFC 8621 §7.5).</summary>
internal sealed class OnSuccess(JmapCall call)
{
    private readonly (string Id, JsonObject Value)[] _update = call.Arguments.ObjectsById("onSuccessUpdateEmail");
    private readonly string[] _destroy = call.Arguments.Texts("onSuccessDestroyEmail") ?? [];
    private readonly Dictionary<string, string> _emails = [];

    /// <param name="submission">Null if its change has failed.</param>
    public void Add(JsonObject? submission)
    {
        if (submission is not null)
        {
            _emails[submission["id"].AsText()!] = submission["emailId"].AsText()!;
        }
    }

    /// <summary>
    /// Returns whether the Email will be in the Sent folder. A member who could not delete the server's copy cannot
    /// prevent it either.
    /// </summary>
    public bool FilesInSent(string reference, MailAccount account, StoredEmail email)
    {
        if (!account.Rights.Has(AccessRights.Member) || _destroy.Contains(reference))
        {
            return false;
        }

        var before = new JsonObject
        {
            ["mailboxIds"] = email.Folders.Select(Ids.Of).ToJsonSet(),
            ["keywords"] = new JsonObject(),
        };
        var after = JsonPatch.Apply(before, Array.Find(_update, one => one.Id == reference).Value ?? []).Value;
        var folders = (new JsonFields(after ?? before).Set("mailboxIds") ?? [])
            .Select(id => Ids.Folder(call.Request.Resolve(id)) is { } folder ? account.Find(folder) : null).ToList();
        return !folders.Contains(null) && folders.Exists(static folder => folder!.Role == "sent");
    }

    /// <summary>Sets the implicit call, if any Email is to be changed.</summary>
    public void Schedule()
    {
        var state = call.Request.Opened.GetValueOrDefault(call.Account.Mailbox)?.EmailState;

        // The sender may be a recipient, so what the request has read may be out of date.
        call.ForgetAccount(call.Account.Mailbox);
        call.ForgetAccount(call.Request.Primary.Mailbox);
        var update = new JsonObject();
        foreach (var (id, patch) in _update.Where(one => EmailOf(one.Id) is not null))
        {
            var merged = update[EmailOf(id)!] ??= new JsonObject();
            foreach (var (path, value) in patch)
            {
                merged[path] = value?.DeepClone();
            }
        }

        var destroy = _destroy.Select(EmailOf).OfType<string>().Distinct().ToList();
        call.ImplicitCall = update.Count + destroy.Count == 0 ? null : (
            "Email/set",
            new JsonObject { ["accountId"] = call.Account.Id, ["update"] = update, ["destroy"] = destroy.ToJson() });

        var failed = new SetCall(call with { Arguments = new([]) });
        update.ToList().ForEach(one => failed.ReportUpdate(one.Key, JmapError.PartialFail));
        destroy.ForEach(id => failed.ReportDestroy(id, JmapError.PartialFail));
        call.ImplicitFallback = state is null ? null : failed.Respond(null, state);
    }

    private string? EmailOf(string submission) => _emails.GetValueOrDefault(call.Request.Resolve(submission));
}
