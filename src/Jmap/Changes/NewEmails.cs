using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Intake;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Emails;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;
using MimeKit.Utils;

namespace MailCluster.Jmap.Changes;

/// <summary>Adds Emails to an account: composed (RFC 8621 §4.6), copied (§4.7) or imported ones (§4.8).</summary>
internal sealed partial class NewEmails(EmailComposer composer, BlobFinder blobs, IMailStore store, TimeProvider time)
{
    /// <summary>New messages share a commit up to this size, which also bounds their heads in memory.</summary>
    private const int CommitBytes = 2 << 20;

    private static readonly string[] Metadata = ["mailboxIds", "keywords", "receivedAt"];

    public static async ValueTask<MethodResult> CopyAsync(JmapCall call)
    {
        var arguments = call.Arguments.Require("create");
        var (creations, writer) = (new Creations(call, "create"), new AccountWriter(call, arguments.Text("ifInState")));
        var (from, fromState) = (arguments.RequiredText("fromAccountId"), arguments.Text("ifFromInState"));
        var (destroys, lastState) =
            (arguments.Flag("onSuccessDestroyOriginal"), arguments.Text("destroyFromIfInState"));
        if (from == call.Account.Id)
        {
            arguments.Refuse("fromAccountId", "must differ from 'accountId'");
        }

        if (creations.Check() is not null || await call.Request.FindAccountAsync(from) is not { } other)
        {
            return creations.Check() ?? new("fromAccountNotFound");
        }

        var (_, originals) = await call.FindEmailsAsync(
            await call.OpenAccountAsync(other.Mailbox),
            [.. creations.Objects.Select(one => IdOf(one.Value)).OfType<BodyId>()]);

        if (fromState is not null && fromState != (await call.CatchUpAsync(other.Mailbox)).EmailState)
        {
            return JmapError.StateMismatch;
        }

        var writes = Array.ConvertAll(creations.Objects, one =>
            CopyOf(call, one.Id, one.Value, originals.GetValueOrDefault(IdOf(one.Value) ?? default)));

        // A copy keeps the id of its original, so a second copy of the same Email must find the first one.
        foreach (var round in writes.GroupBy(static write => write.Id).SelectMany(static same => same.Index())
            .GroupBy(static one => one.Index, static one => one.Item))
        {
            await CommitAsync(writer, creations, [.. round], []);
        }

        var copied = writes.Where(static write => write is { Error: null, Id: not null })
            .Select(static write => Ids.Of(write.Id!.Value));
        call.ImplicitCall = destroys != true ? null
            : ("Email/set", new() { ["accountId"] = from, ["ifInState"] = lastState, ["destroy"] = copied.ToJson() });
        var result = await writer.RespondAsync(creations.Respond);
        result.Value?.Add("fromAccountId", from);
        return result;

        BodyId? IdOf(JsonObject email) => Ids.Email(call.Request.Resolve(email["id"].AsText() ?? ""));
    }

    public async ValueTask<MethodResult> ImportAsync(JmapCall call)
    {
        var creations = new Creations(call, "emails");
        call.Request.UnsavedEmails += creations.Objects.Length;
        var writer = new AccountWriter(call, call.Arguments.Require("emails").Text("ifInState"));
        if (creations.Check() is { } invalid)
        {
            return invalid;
        }

        await AddAsync(writer, creations, [], isImport: true);
        return await writer.RespondAsync(creations.Respond);
    }

    /// <param name="removals">They join the commit of the last new Emails, unless a creation fails.</param>
    public async ValueTask ComposeAsync(AccountWriter writer, Creations creations, EmailWrite[] removals)
    {
        // Old versions of Twake Mail repeat the creation id.
        foreach (var (_, email) in creations.Objects.Where(static one => one.Value["id"].AsText() == one.Id))
        {
            email.Remove("id");
        }

        await AddAsync(writer, creations, removals, isImport: false);
        foreach (var (email, created) in creations.Created)
        {
            EmailComposer.AddBlobIds(email, created);
        }
    }

    private static EmailWrite CopyOf(JmapCall call, string key, JsonObject value, StoredEmail? original) =>
        new(key, original?.Id, (account, copy) =>
        {
            var fields = new JsonFields(value);
            _ = fields.RequiredText("id");
            var message = original is null ? null : EmailValues.MessageOf(original);
            var (error, edit) = Plan(call, account, fields, message, original?.Keywords ?? []);
            return (error ?? (original is null ? JmapError.NotFound
                : copy is null ? null : new JmapError("alreadyExists").With("existingId", Ids.Of(copy.Id))), edit);
        });

    /// <param name="message">Null only checks the properties.</param>
    private static (JmapError? Error, MessageEdit? Edit) Plan(
        JmapCall call, MailAccount account, JsonFields fields, PutMessage? message, IEnumerable<string> keywords)
    {
        var values = EmailValues.Read(fields, call.Request, account, keywords);
        var date = fields.UtcDate("receivedAt")?.ToUnixTimeMilliseconds();
        return (
            fields.CheckProperties() ?? values.OverLimit,
            message is null ? null : values.Add(message with { InternalDate = date ?? message.InternalDate }));
    }

    private static JsonFields MetadataOf(JsonObject email) =>
        new(new(Metadata.Select(name => KeyValuePair.Create(name, email[name]?.DeepClone()))));

    private static async ValueTask CommitAsync(
        AccountWriter writer, Creations creations, EmailWrite[] writes, EmailWrite[] removals)
    {
        if (removals is [] || creations.HasFailures || !await EmailWrite.TryReplaceAsync(writer, writes, removals))
        {
            await EmailWrite.RunAsync(writer, writes, writes.Length);
        }

        if (writes is [] || writer.Failure is not null)
        {
            return;
        }

        var (_, found) = await writer.Call.FindEmailsAsync(
            await writer.OpenAsync(),
            [.. writes.Where(static write => write.Error is null).Select(static write => write.Id!.Value)]);
        foreach (var write in writes)
        {
            creations.Report(write.Key, write is not { Error: null, Edit.Message: var message } ? write.Error
                : new JsonObject
                {
                    ["id"] = Ids.Of(message.Body),
                    ["blobId"] = BlobIds.OfMessage(message.Body),

                    // A user who may add to a folder without reading it must not learn the real thread.
                    ["threadId"] = Ids.Format('T', found.GetValueOrDefault(message.Body)?.Thread ?? message.Body.Value),
                    ["size"] = message.WireOctets,
                });
        }
    }

    /// <summary>Matches the start of a header field, or of the line that precedes a message in an mbox file.</summary>
    [GeneratedRegex(@"\A(\xEF\xBB\xBF)?(From |[!-9;-~]+[ \t]*:)")]
    private static partial Regex MessageStart();

    /// <summary>Finds the first Received field, or else the end of the header.</summary>
    [GeneratedRegex(@"^Received:(.*(?:\n[ \t].*)*)|^\r?$", RegexOptions.Multiline | RegexOptions.IgnoreCase)]
    private static partial Regex FirstReceived();

    private async ValueTask AddAsync(AccountWriter writer, Creations creations, EmailWrite[] removals, bool isImport)
    {
        // Only the last commit gets the room that the removals free, so even large messages should share it.
        Func<BodySpool, long> sizeOf =
            removals is [] ? static spool => spool.StoredOctets : static spool => spool.Head.Length;
        for (var waiting = new Queue<(string, JsonObject)>(creations.Objects); waiting.Count > 0;)
        {
            var account = await writer.OpenAsync();
            if (writer.Failure is not null)
            {
                return;
            }

            List<BodySpool> spools = [];
            List<EmailWrite> writes = [];
            try
            {
                while (spools.Sum(sizeOf) < CommitBytes && waiting.TryDequeue(out var next))
                {
                    writes.Add(await ReceiveAsync(writer.Call, account, next, isImport, spools));
                }

                await CommitAsync(writer, creations, [.. writes], waiting.Count == 0 ? removals : []);
            }
            finally
            {
                // A committed message has given up its head, and so has one whose commit may still happen.
                spools.FindAll(static spool => !spool.Head.IsEmpty).ForEach(static spool => spool.Discard());
                spools.ForEach(static spool => spool.Dispose());
            }
        }

        writer.Call.Request.UnsavedEmails -= creations.Created.Count();
    }

    private async ValueTask<EmailWrite> ReceiveAsync(
        JmapCall call, MailAccount account, (string Key, JsonObject Value) email, bool isImport, List<BodySpool> spools)
    {
        var (opened, error) = await OpenAsync(call, account, email.Value, isImport);
        await using var content = opened;
        if (content is null)
        {
            return new(email.Key, null, (_, _) => (error, null));
        }

        var spool = BodySpool.ForAppend(
            new(store.Bodies, store.Committer) { MayBeLocal = true }, long.MaxValue, false, BodyLayout.HeadOctetsMax);
        spools.Add(spool);
        await spool.ReadAsync(content, call.Request.Aborted);
        var head = isImport ? Encoding.Latin1.GetString(spool.Head.Span) : "";
        if (isImport && !MessageStart().IsMatch(head))
        {
            return new(email.Key, null, static (_, _) => (new("invalidEmail", "The blob is not a message."), null));
        }

        var date = DateUtils.TryParse(FirstReceived().Match(head).Groups[1].Value.Split(';')[^1], out var received)
            ? received : time.GetUtcNow();
        var message = new PutMessage(
            spool.Body, (uint)spool.StoredOctets, spool.WireOctets, spool.Traits, date.ToUnixTimeMilliseconds(),
            default, []);
        return new(email.Key, spool.Body, (now, _) => Plan(call, now, MetadataOf(email.Value), message, []))
        {
            Staged = spool,
        };
    }

    private async ValueTask<(Stream?, JmapError?)> OpenAsync(
        JmapCall call, MailAccount account, JsonObject email, bool isImport)
    {
        var fields = isImport ? new(email) : MetadataOf(email);
        var blob = isImport
            ? await blobs.FindAsync(call, call.Request.Resolve(fields.RequiredText("blobId"))) : null;
        if (isImport && blob is null)
        {
            fields.Refuse("blobId", "must name an existing blob");
        }

        return Plan(call, account, fields, null, []).Error is { } error ? (null, error)
            : blob is not null ? (blob.Open(), null) : await composer.ComposeAsync(call, email);
    }
}
