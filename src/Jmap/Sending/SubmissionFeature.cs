using System.Globalization;
using MailCluster.Actors;
using MailCluster.Actors.Storage;
using MailCluster.Intake;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Jmap.Records;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Sending;

/// <summary>EmailSubmission (RFC 8621 §7). Mail is sent at once, so a record never changes.</summary>
internal sealed class SubmissionFeature(
    Journal journal, ISqlEngine engine, Identities identities, EmailSender sender, ISubmissions listener,
    TimeProvider time, ILogger<SubmissionFeature> log) : RecordType(
    journal, "EmailSubmission", Capability.Submission, "identityId", "emailId", "threadId", "envelope", "sendAt",
    "undoStatus", "deliveryStatus", "dsnBlobIds", "mdnBlobIds")
{
    /// <summary>Each call reads all records, so a larger one is not kept. RFC 8621 §7 allows that.</summary>
    private const int RecordLengthMax = 32 * 1024;

    private readonly SubmissionStore _store = new(engine);

    public override IEnumerable<Capability> Capabilities =>
        [new(Capability.Submission) { IsIn = IsIn, OfAccount = _ => DescribeListener() }];

    /// <remarks>RFC 8621 §7.3 calls the sort "sentAt", although the property is "sendAt".</remarks>
    public override IEnumerable<JmapMethod> Methods =>
    [
        Get(), Changes(), Method("set", ChangeAsync),
        .. Queries(
            ["identityIds", "emailIds", "threadIds", "undoStatus", "before", "after"], ReadCondition,
            ("emailId", static one => one["emailId"].AsText()!), ("threadId", static one => one["threadId"].AsText()!),
            ("sentAt", static one => TimeOf(one)), ("sendAt", static one => TimeOf(one))),
    ];

    /// <summary>The records name Emails and their recipients, so a member must also be a reader.</summary>
    public static bool IsOffered(JmapAccount account) =>
        account.IsPersonal || account.Rights.Has(AccessRights.Reader | AccessRights.SendAs);

    public override bool IsIn(JmapAccount account) => IsOffered(account);

    protected override async ValueTask<JsonObject[]> ListAsync(JmapAccount account) =>
        [.. (await _store.ListAsync(account.Mailbox)).Select(static json => JsonNode.Parse(json)!.AsObject())];

    private static DateTimeOffset TimeOf(JsonObject record) => record["sendAt"].AsDate()!.Value;

    private static Func<JsonObject, bool> ReadCondition(JsonFields filter)
    {
        var lists = Array.ConvertAll(
            ["identityId", "emailId", "threadId"], name => (name, Ids: filter.Texts($"{name}s")?.ToHashSet()));
        var (status, before, after) = (filter.Text("undoStatus"), filter.UtcDate("before"), filter.UtcDate("after"));
        return one => status is null or "final" && (before is null || TimeOf(one) < before)
            && (after is null || TimeOf(one) >= after)
            && lists.All(list => list.Ids?.Contains(one[list.name].AsText()!) != false);
    }

    private JsonObject DescribeListener()
    {
        var extensions = new JsonObject();
        if (listener.Rules is { } rules)
        {
            extensions["SIZE"] = new JsonArray(rules.MaxMessageSize.ToString(CultureInfo.InvariantCulture));
            extensions["SMTPUTF8"] = new JsonArray();
            if (rules.OffersReports)
            {
                extensions["DSN"] = new JsonArray();
            }
        }

        return new() { ["maxDelayedSend"] = 0, ["submissionExtensions"] = extensions };
    }

    private ValueTask<MethodResult> ChangeAsync(JmapCall call)
    {
        var onSuccess = new OnSuccess(call);
        return SetAsync(call, async (set, before) =>
        {
            var records = before.Objects.ToDictionary(static one => one["id"].AsText()!);
            foreach (var (key, given) in set.Create.Objects)
            {
                MethodResult result = default;
                result = await TryAsync(call, async () => result = await CreateAsync(call, given, onSuccess, $"#{key}"))
                    ?? result;
                if (result.Value is { } record)
                {
                    records[record["id"].AsText()!] = record;
                    onSuccess.Add(record);
                }

                set.Create.Report(key, result.Value is null ? result : Unlike(given, result.Value));
            }

            foreach (var (id, patch) in set.Update)
            {
                var error = records.TryGetValue(id, out var record) ? CheckUpdate(record, patch) : JmapError.NotFound;
                set.ReportUpdate(id, error);
                onSuccess.Add(error is null ? record : null);
            }

            foreach (var id in set.Destroy)
            {
                var error = !records.Remove(id, out var record) ? JmapError.NotFound
                    : await TryAsync(call, () => _store.DeleteAsync(call.Account.Mailbox, id));
                set.ReportDestroy(id, error);
                onSuccess.Add(error is null ? record : null);
            }

            onSuccess.Schedule();
        });
    }

    private JmapError? CheckUpdate(JsonObject record, JsonObject patch)
    {
        var patched = JsonPatch.Apply(record, patch);
        var fields = new JsonFields(patched.Value ?? []);
        fields.RequireUnchanged(record, Properties.Append("id"));
        return patched.Error ?? (patch["undoStatus"].AsText() == "canceled"
            ? new("cannotUnsend", "The message has already been sent.") : fields.CheckProperties());
    }

    private async ValueTask<MethodResult> CreateAsync(
        JmapCall call, JsonObject given, OnSuccess onSuccess, string reference)
    {
        var fields = new JsonFields(given);
        var identityId = call.Request.Resolve(fields.RequiredText("identityId"));
        var (account, found) = await call.FindEmailsAsync(
            await call.OpenAccountAsync(),
            Ids.Email(call.Request.Resolve(fields.RequiredText("emailId"))) is { } body ? [body] : []);
        var email = found.Values.SingleOrDefault();
        var identity = (await identities.ListAsync(call.Account.Mailbox, identityId)).FirstOrDefault();
        var envelope = Envelope.Read(fields);
        Require(identity is not null, "identityId", "is not an Identity of this account");
        Require(email is not null, "emailId", "is not an Email of this account");
        Require(fields.Text("undoStatus") is null or "pending" or "final", "undoStatus", "is set by the server");
        if (fields.CheckProperties() is { } error)
        {
            return error;
        }

        call.Request.Aborted.ThrowIfCancellationRequested();
        call.MayHaveWritten = true;
        var result = await sender.SendAsync(
            call, identity!, email!, envelope, onSuccess.FilesInSent(reference, account, email!));
        if (result.Value is { } record)
        {
            (record["identityId"], record["emailId"]) = (identityId, Ids.Of(email!.Id));
            (record["threadId"], record["undoStatus"]) = (Ids.Format('T', email.Thread), "final");
            (record["dsnBlobIds"], record["mdnBlobIds"]) = (new JsonArray(), new JsonArray());
            (record["deliveryStatus"], record["sendAt"]) = (null, time.GetUtcNow().ToUtcDate());
            _ = record.ToJsonString() is not { Length: <= RecordLengthMax } json ? null : await TryAsync(
                call, () => _store.AddAsync(call.Account.Mailbox, record["id"].AsText()!, TimeOf(record), json));
        }

        return result;

        void Require(bool holds, string name, string problem)
        {
            if (!holds)
            {
                fields.Refuse(name, problem);
            }
        }
    }

    /// <summary>An error of the whole call would hide its sent mail, which a client would send again.</summary>
    private async ValueTask<JmapError?> TryAsync(JmapCall call, Func<Task> step)
    {
        try
        {
            await step();
            return null;
        }
        catch (Exception e) when (e is StoreUnavailableException or AskFailedException or AccountGoneException
            or OperationCanceledException)
        {
            return JmapError.Unavailable;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            JmapLog.MethodFailed(log, "EmailSubmission/set", call.Request.User.Address, e);
            return JmapError.PartialFail;
        }
    }
}
