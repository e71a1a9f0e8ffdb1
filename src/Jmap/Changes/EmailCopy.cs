using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Changes;

/// <summary>Email/copy (RFC 8621 §4.7), which copies Emails from another account.</summary>
internal static class EmailCopy
{
    public static async ValueTask<MethodResult> RunAsync(JmapCall call)
    {
        var arguments = call.Arguments.Require("create");
        var creations = new Creations(call, "create");
        var writer = new AccountWriter(call, arguments.Text("ifInState"));
        var fromAccountId = arguments.RequiredText("fromAccountId");
        var ifFromInState = arguments.Text("ifFromInState");
        var destroysOriginals = arguments.Flag("onSuccessDestroyOriginal") ?? false;
        var destroyFromIfInState = arguments.Text("destroyFromIfInState");
        if (fromAccountId == call.Account.Id)
        {
            arguments.Refuse("fromAccountId", "must differ from 'accountId'");
        }

        if (creations.Check() is { } invalid)
        {
            return invalid;
        }

        if (await call.Request.FindAccountAsync(fromAccountId) is not { } from)
        {
            return new JmapError("fromAccountNotFound");
        }

        var source = await call.OpenAccountAsync(from.Mailbox);
        var ids = creations.Objects.Select(one => OriginalIdOf(call, one.Value)).OfType<BodyId>();
        var (_, originals) = await call.FindEmailsAsync(source, [.. ids]);
        if (ifFromInState is not null)
        {
            source = await call.CatchUpAsync(from.Mailbox);
            if (source.EmailState != ifFromInState)
            {
                return JmapError.StateMismatch;
            }
        }

        List<EmailWrite> writes = [];
        foreach (var (key, value) in creations.Objects)
        {
            var original = originals.GetValueOrDefault(OriginalIdOf(call, value) ?? default);
            writes.Add(new(key, original?.Id, (account, existing) => Plan(call, account, value, original, existing)));
        }

        foreach (var round in InRounds(writes))
        {
            await EmailCreation.CommitAsync(writer, creations, [.. round], removals: []);
        }

        if (destroysOriginals)
        {
            var copied = writes
                .Where(static write => write is { Error: null, Id: not null })
                .Select(static write => Ids.Of(write.Id!.Value));
            var destroy = new JsonObject
            {
                ["accountId"] = fromAccountId,
                ["ifInState"] = destroyFromIfInState,
                ["destroy"] = copied.ToJson(),
            };
            call.ImplicitCall = ("Email/set", destroy);
        }

        var result = await writer.RespondAsync(creations.Respond);
        result.Value?.Add("fromAccountId", fromAccountId);
        return result;
    }

    private static BodyId? OriginalIdOf(JmapCall call, JsonObject email) =>
        Ids.Email(call.Request.Resolve(email["id"].AsText() ?? ""));

    /// <summary>
    /// Divides the writes so that no round copies an Email twice. A copy keeps the id of its original, so a second copy
    /// must come after the commit of the first one, find it, and fail with alreadyExists.
    /// </summary>
    private static IEnumerable<IEnumerable<EmailWrite>> InRounds(List<EmailWrite> writes) => writes
        .GroupBy(static write => write.Id)
        .SelectMany(static copiesOfOneEmail => copiesOfOneEmail.Index())
        .GroupBy(static copy => copy.Index, static copy => copy.Item);

    /// <param name="existing">The Email with the id of the original in the target account, if there is one.</param>
    private static EmailPlan Plan(
        JmapCall call, MailAccount account, JsonObject value, StoredEmail? original, StoredEmail? existing)
    {
        var fields = new JsonFields(value);
        _ = fields.RequiredText("id");
        var message = original is null ? null : EmailValues.MessageOf(original);
        var plan = EmailCreation.Plan(call, account, fields, message, original?.Keywords ?? []);
        if (plan.Error is not null)
        {
            return plan;
        }

        if (original is null)
        {
            return EmailPlan.Refuse(JmapError.NotFound);
        }

        if (existing is not null)
        {
            return plan with { Error = new JmapError("alreadyExists").With("existingId", Ids.Of(existing.Id)) };
        }

        return plan;
    }
}
