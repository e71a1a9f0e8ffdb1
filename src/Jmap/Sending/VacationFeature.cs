using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Accounts.AutoReplies;
using MailCluster.Admin.Operations;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Records;
using MailCluster.Messages;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Sending;

/// <summary>VacationResponse (RFC 8621 §8). It is the automatic reply that the console and the API also set.</summary>
internal sealed class VacationFeature(
    Journal journal, IAutoReplyStore replies, ReplyOperations operations, MailboxOwners owners, SystemMail mail)
    : RecordType(
        journal, "VacationResponse", Capability.Vacation, "isEnabled", "fromDate", "toDate", "subject", "textBody",
        "htmlBody")
{
    private static readonly JmapError Singleton = new("singleton", "An account has exactly one vacation response.");

    public override IEnumerable<Capability> Capabilities => [new(Capability.Vacation) { IsIn = IsIn }];

    public override IEnumerable<JmapMethod> Methods =>
    [
        Get(),
        Method("set", call => SetAsync(call, (set, before) => set.RunAsync(
            static _ => new(Singleton),
            (id, patch) => before.Find(id) is { } current ? UpdateAsync(call, current, patch) : new(JmapError.NotFound),
            id => new(before.Find(id) is null ? JmapError.NotFound : Singleton)))),
    ];

    public override bool IsIn(JmapAccount account) => account.IsPersonal || account.Rights.Has(MemberTask.Reply.Rights);

    protected override async ValueTask<JsonObject[]> ListAsync(JmapAccount account) =>
        [Describe(await replies.FindSavedAsync(account.Mailbox, CancellationToken.None))];

    private static JsonObject Describe(AutoReply? reply)
    {
        var given = ParseStored(reply?.AsGiven);
        return new()
        {
            ["id"] = "singleton",
            ["isEnabled"] = reply is { IsOff: false },
            ["fromDate"] = given["fromDate"].AsText() ?? reply?.From?.ToUtcDate(),
            ["toDate"] = given["toDate"].AsText() ?? reply?.Until?.ToUtcDate(),
            ["subject"] = given["subject"].AsText() ?? (reply?.Subject is [_, ..] subject ? subject : null),
            ["textBody"] = given.TryGetPropertyValue("textBody", out var text) ? text.AsText() : reply?.Text,
            ["htmlBody"] = reply?.Html,
        };
    }

    /// <summary>Returns what the reply would not give back: blank texts, and parts of milliseconds.</summary>
    private static string? AsGiven(JsonObject wanted, AutoReply reply)
    {
        var given = new JsonObject(
            from pair in Describe(reply)
            where pair.Key is "fromDate" or "toDate" ? pair.Value.AsDate() != wanted[pair.Key].AsDate()
                : pair.Value.AsText() != wanted[pair.Key].AsText()
            select KeyValuePair.Create(pair.Key, wanted[pair.Key]?.DeepClone()));
        return given.Count > 0 ? given.ToJsonString() : null;
    }

    /// <summary>Asks the rules about each property alone, so that the error can name it.</summary>
    private static void Validate(JsonFields fields, AutoReply reply, string? text)
    {
        (string Name, Refusal? Refusal)[] checks =
        [
            ("textBody", ReplyOperations.Check(new(text == reply.Text ? text : $"{text}."))),
            ("subject", ReplyOperations.Check(new(".", reply.Subject))),
            ("toDate", ReplyOperations.Check(new(".", null, reply.From, reply.Until))),
            ("htmlBody", ReplyOperations.CheckHtml(reply.Text, reply.Html)),
        ];
        foreach (var (name, refusal) in checks.Where(static check => check.Refusal is not null))
        {
            fields.Refuse(name, $"is not valid. {refusal!.Detail.TrimEnd('.')}");
        }
    }

    private async ValueTask<MethodResult> UpdateAsync(JmapCall call, JsonObject current, JsonObject patch)
    {
        var patched = JsonPatch.Apply(current, patch);
        if (patched.Value is not { } wanted)
        {
            return patched;
        }

        var fields = new JsonFields(wanted);
        fields.RequireUnchanged(current, "id");
        var (text, html) = (fields.Text("textBody"), fields.Text("htmlBody"));
        var reply = new AutoReply(
            fields.Text("subject") ?? "", string.IsNullOrWhiteSpace(text) ? await TextOfAsync(call, html) : text,
            fields.UtcDate("fromDate"), fields.UtcDate("toDate"))
        {
            IsOff = fields.Require("isEnabled").Flag("isEnabled") != true,
            Html = html,
            TimeZone = (await replies.FindSavedAsync(call.Account.Mailbox, CancellationToken.None))?.TimeZone,
        };
        Validate(fields, reply, text);
        if (fields.CheckProperties() is { } error)
        {
            return error;
        }

        // Saving the same reply again would send it again to everybody who has had it.
        reply = reply with { AsGiven = AsGiven(wanted, reply) };
        var user = call.Request.User;
        var caller = new Caller(Role.User, user.Tenant, user.Address)
        {
            Account = user.Account,
            Source = ClientOf(call).ToString(),
        };
        return !JsonNode.DeepEquals(Describe(reply), current)
            && await operations.ReplaceAsync(caller, call.Account.Address, reply, CancellationToken.None) is { } refusal
            ? JmapError.Forbidden(refusal.Detail) : default(MethodResult);
    }

    private async ValueTask<string> TextOfAsync(JmapCall call, string? html)
    {
        var text = string.Concat(HtmlText.Of(html ?? "", withLinks: false).EnumerateRunes()
            .Where(static letter => !letter.IsBmp || !ReplyOperations.IsForbidden((char)letter.Value))
            .Take(ReplyOperations.TextOctetsMax / 4)).Trim();
        return text.Length > 0 ? text
            : mail.LanguageOf(await owners.FindAsync(call.Account.Mailbox)).Text("Automatic reply");
    }
}
