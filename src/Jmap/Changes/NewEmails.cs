using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Storage;
using MailCluster.Intake;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MimeKit.Utils;

namespace MailCluster.Jmap.Changes;

/// <summary>Adds Emails with a new message to an account: composed (RFC 8621 §4.6) or imported ones (§4.8).</summary>
internal sealed partial class NewEmails(EmailComposer composer, BlobFinder blobs, IMailStore store, TimeProvider time)
{
    /// <summary>New messages share a commit up to this size, which also bounds their heads in memory.</summary>
    private const int CommitBytes = 2 << 20;

    private static readonly string[] Metadata = ["mailboxIds", "keywords", "receivedAt"];

    public async ValueTask<MethodResult> ImportAsync(JmapCall call)
    {
        var creations = new Creations(call, "emails");
        call.Request.UnsavedEmails += creations.Objects.Length;
        call.Arguments.Require("emails");
        var writer = new AccountWriter(call, call.Arguments.Text("ifInState"));
        if (creations.Check() is { } invalid)
        {
            return invalid;
        }

        await AddAsync(writer, creations, removals: [], isImport: true);
        return await writer.RespondAsync(creations.Respond);
    }

    /// <param name="removals">They join the commit of the last new Emails, unless a creation fails.</param>
    public async ValueTask ComposeAsync(AccountWriter writer, Creations creations, EmailWrite[] removals)
    {
        foreach (var (creationId, email) in creations.Objects)
        {
            // Old versions of Twake Mail repeat the creation id as the property "id".
            if (email["id"].AsText() == creationId)
            {
                email.Remove("id");
            }
        }

        await AddAsync(writer, creations, removals, isImport: false);
        foreach (var (email, created) in creations.Created)
        {
            EmailComposer.AddBlobIds(email, created);
        }
    }

    /// <summary>Returns the properties of a new Email that are not part of its message.</summary>
    private static JsonFields MetadataOf(JsonObject email)
    {
        var metadata = new JsonObject();
        foreach (var name in Metadata)
        {
            metadata[name] = email[name]?.DeepClone();
        }

        return new(metadata);
    }

    /// <summary>Matches the start of a header field, or of the line that precedes a message in an mbox file.</summary>
    [GeneratedRegex(@"\A(\xEF\xBB\xBF)?(From |[!-9;-~]+[ \t]*:)")]
    private static partial Regex MessageStart();

    /// <summary>Finds the first Received field, or else the end of the header.</summary>
    [GeneratedRegex(@"^Received:(.*(?:\n[ \t].*)*)|^\r?$", RegexOptions.Multiline | RegexOptions.IgnoreCase)]
    private static partial Regex FirstReceived();

    /// <summary>Stages and commits the new Emails, in groups of about <see cref="CommitBytes"/>.</summary>
    private async ValueTask AddAsync(AccountWriter writer, Creations creations, EmailWrite[] removals, bool isImport)
    {
        // The removals join the last commit, so only that one can use the quota that they free. With removals, only
        // the heads count towards the size of a group, and so even large messages share that commit.
        var countsOnlyHeads = removals.Length > 0;
        var waiting = new Queue<(string Key, JsonObject Value)>(creations.Objects);
        while (waiting.Count > 0)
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
                while (SizeOf(spools, countsOnlyHeads) < CommitBytes && waiting.TryDequeue(out var next))
                {
                    writes.Add(await ReceiveAsync(writer.Call, account, next.Key, next.Value, isImport, spools));
                }

                var isLast = waiting.Count == 0;
                await EmailCreation.CommitAsync(writer, creations, [.. writes], isLast ? removals : []);
            }
            finally
            {
                Release(spools);
            }
        }

        writer.Call.Request.UnsavedEmails -= creations.Created.Count();
    }

    private static long SizeOf(List<BodySpool> spools, bool countsOnlyHeads) =>
        spools.Sum(spool => countsOnlyHeads ? spool.Head.Length : spool.StoredOctets);

    private static void Release(List<BodySpool> spools)
    {
        foreach (var spool in spools)
        {
            // A message has given up its head if it is committed, or if its commit may still happen.
            var isUnused = !spool.Head.IsEmpty;
            if (isUnused)
            {
                spool.Discard();
            }

            spool.Dispose();
        }
    }

    /// <summary>Stages the message of one new Email, and returns the write that adds or refuses it.</summary>
    /// <param name="spools">Receives the staged message, which the caller must release.</param>
    private async ValueTask<EmailWrite> ReceiveAsync(
        JmapCall call, MailAccount account, string key, JsonObject email, bool isImport, List<BodySpool> spools)
    {
        var (opened, error) = await OpenAsync(call, account, email, isImport);
        await using var content = opened;
        if (content is null)
        {
            return Refused(key, error);
        }

        var spool = BodySpool.ForAppend(
            new(store.Bodies, store.Committer) { MayBeLocal = true }, long.MaxValue, false, BodyLayout.HeadOctetsMax);
        spools.Add(spool);
        await spool.ReadAsync(content, call.Request.Aborted);

        DateTimeOffset? received = null;
        if (isImport)
        {
            var head = Encoding.Latin1.GetString(spool.Head.Span);
            if (!MessageStart().IsMatch(head))
            {
                return Refused(key, new("invalidEmail", "The blob is not a message."));
            }

            received = DateOfFirstReceived(head);
        }

        var date = (received ?? time.GetUtcNow()).ToUnixTimeMilliseconds();
        var message = new PutMessage(
            spool.Body, (uint)spool.StoredOctets, spool.WireOctets, spool.Traits, date, Flags: default, Keywords: []);
        EmailPlanner planner = (current, _) =>
            EmailCreation.Plan(call, current, MetadataOf(email), message, defaultKeywords: []);
        return new(key, spool.Body, planner) { Staged = spool };
    }

    private static EmailWrite Refused(string key, JmapError? error) =>
        new(key, id: null, (_, _) => EmailPlan.Refuse(error));

    /// <summary>The date of a Received field follows its last semicolon (RFC 5322 §3.6.7).</summary>
    private static DateTimeOffset? DateOfFirstReceived(string head)
    {
        var field = FirstReceived().Match(head).Groups[1].Value;
        return DateUtils.TryParse(field.Split(';')[^1], out var date) ? date : null;
    }

    /// <summary>Checks the properties of a new Email, and then opens its blob or composes its message.</summary>
    private async ValueTask<(Stream? Content, JmapError? Error)> OpenAsync(
        JmapCall call, MailAccount account, JsonObject email, bool isImport)
    {
        var fields = isImport ? new JsonFields(email) : MetadataOf(email);
        Blob? blob = null;
        if (isImport)
        {
            var blobId = call.Request.Resolve(fields.RequiredText("blobId"));
            blob = await blobs.FindAsync(call, blobId);
            if (blob is null)
            {
                fields.Refuse("blobId", "must name an existing blob");
            }
        }

        var check = EmailCreation.Plan(call, account, fields, message: null, defaultKeywords: []);
        if (check.Error is not null)
        {
            return (null, check.Error);
        }

        if (blob is not null)
        {
            return (blob.Open(), null);
        }

        return await composer.ComposeAsync(call, email);
    }
}
