using MailCluster.Actors.ColdMail;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Jmap.Queries;
using MailCluster.Messages;
using MailCluster.Shared;

namespace MailCluster.Jmap.Emails;

/// <summary>SearchSnippet/get (RFC 8621 §5.1).</summary>
internal sealed class SnippetFeature(EmailContents contents, FolderUses uses) : JmapFeature
{
    /// <summary>This much of a message's texts is searched for a preview.</summary>
    private const long SearchedOctetsMax = 1 << 20;

    public override IEnumerable<JmapMethod> Methods => [new("SearchSnippet/get", Capability.Mail, GetAsync)];

    /// <summary>Returns the words that a valid filter wants to find in the subject or in the body.</summary>
    private static IEnumerable<string> WordsOf(JsonNode? filter, string place, bool isNegated = false) =>
        filter?["conditions"] is JsonArray conditions
            ? conditions.SelectMany(one => WordsOf(one, place, isNegated != (filter["operator"].AsText() == "NOT")))
        : filter is null || isNegated ? []
        : SearchWords.Split(filter["text"].AsText() ?? "").Concat(SearchWords.Split(filter[place].AsText() ?? ""));

    private static async ValueTask<string?> FindPreviewAsync(EmailContent content, Highlighter words)
    {
        var room = SearchedOctetsMax;
        foreach (var part in BodyParts.Leaves(content.Outline!.Root).Where(BodyValue.IsText).TakeWhile(_ => room > 0))
        {
            var text = (await BodyValue.ReadAsync(content, part, room)).Value;
            if (words.MarkSection(part.Type == "text/html" ? HtmlText.Of(text, withLinks: false) : text) is { } preview)
            {
                return preview;
            }

            room -= part.Size;
        }

        return null;
    }

    private async ValueTask<MethodResult> GetAsync(JmapCall call)
    {
        var ids = Array.ConvertAll(call.Arguments.Require("emailIds").Texts("emailIds") ?? [], call.Request.Resolve);
        var terms = new QueryTerms(call);
        _ = EmailFilter.Read(call, terms);
        if ((terms.Check() ?? JmapError.CheckCount(ids.Length, CoreFeature.MaxObjectsInGet)) is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync();
        var bodies = ids.Select(Ids.Email).OfType<BodyId>().Distinct().ToArray();
        var (_, found) = await call.FindEmailsAsync(account, bodies);
        var rows = bodies.Where(found.ContainsKey).Select(body => found[body].Message).ToArray();
        var (filter, list, fits) = (call.Arguments.Map("filter"), new JsonArray(), true);
        var inSubject = new Highlighter(WordsOf(filter, "subject"));
        var inBody = new Highlighter(WordsOf(filter, "body"));
        uses.Note(CacheKind.Headers, account.Owner, found.Values.SelectMany(static email => email.Rows));
        await contents.ReadAsync(
            rows, ContentNeeds.CachedFields | (inBody.HasWords ? ContentNeeds.PartTexts : ContentNeeds.None),
            async (index, content) =>
            {
                var subject = content.Header!.Read(HeaderProperty.Named["subject"]).AsText();
                list.Add((JsonNode)new JsonObject
                {
                    ["emailId"] = Ids.Of(rows[index].Body),
                    ["subject"] = inSubject.MarkAll(subject ?? ""),
                    ["preview"] = inBody.HasWords ? await FindPreviewAsync(content, inBody) : null,
                });
                return fits = call.Request.TryReserve(list[^1].Weigh());
            },
            call.Request.Aborted);
        var missing = ids.Except(list.Select(static one => one!["emailId"].AsText()!)).ToJson();
        return fits
            ? new JsonObject { ["list"] = list, ["notFound"] = missing.Count > 0 ? missing : null }
            : JmapError.ResponseTooLarge;
    }
}
