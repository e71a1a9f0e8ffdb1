using MailCluster.Actors.ColdMail;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Emails;

/// <summary>Email/get (RFC 8621 §4.2) and Email/parse (§4.9).</summary>
internal sealed class EmailFeature(EmailContents contents, BlobFinder blobs, FolderUses uses)
    : JmapFeature
{
    /// <summary>A client's first screen fetches all Emails of the listed threads (RFC 8621 §4.10).</summary>
    private const int ReferencedIdsMax = 100 * IndexStep.ThreadMax;

    private static readonly JmapError TooMany = JmapError.TooManyObjects(CoreFeature.MaxObjectsInGet);

    public override IEnumerable<JmapMethod> Methods =>
        [new("Email/get", Capability.Mail, GetAsync), new("Email/parse", Capability.Mail, ParseAsync)];

    private static JsonNode? MetadataOf(StoredEmail email, string property) => property switch
    {
        "id" => Ids.Of(email.Id),
        "threadId" => Ids.Format('T', email.Thread),
        "mailboxIds" => email.Folders.Select(Ids.Of).ToJsonSet(),
        "keywords" => email.Keywords.ToJsonSet(),
        "size" => (long)email.Size,
        _ => email.ReceivedAt.ToUtcDate(),
    };

    private async ValueTask<MethodResult> GetAsync(JmapCall call)
    {
        var get = new GetCall(call, EmailProjection.GetDefaults, isKnown: static _ => true);
        var projection = new EmailProjection(call, get.Properties);
        if (get.Check(call.HasReferencedIds ? ReferencedIdsMax : CoreFeature.MaxObjectsInGet) is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync();
        var (_, ids) = await call.ReadAsync(account, reader => get.Ids is null
            ? reader.ListEmailIdsAsync(CoreFeature.MaxObjectsInGet + 1)
            : new([.. get.Ids.Select(Ids.Email).OfType<BodyId>()]));
        if (get.Ids is null && ids.Length > CoreFeature.MaxObjectsInGet)
        {
            return TooMany;
        }

        // Clients ask this between Email/query and Thread/get (RFC 8621 §4.10).
        if (get.Properties is [_, "threadId"] && ids.All(account.QueriedThreads.ContainsKey))
        {
            return get.Respond(account.EmailState, ids.Select(id =>
                new JsonObject { ["id"] = Ids.Of(id), ["threadId"] = Ids.Format('T', account.QueriedThreads[id]) }));
        }

        var (_, found) = await call.FindEmailsAsync(account, ids);
        var list = new List<JsonObject>(found.Count);
        if (projection.Needs != ContentNeeds.None)
        {
            uses.Note(CacheKind.Headers, account.Owner, found.Values.SelectMany(static email => email.Rows));
        }

        // The cache of parsed messages must hold all of a batch.
        var batches = ids.Where(found.ContainsKey).Select(id => found[id]).Chunk(CoreFeature.MaxObjectsInGet);
        foreach (var emails in batches.TakeWhile(_ => projection.Fits))
        {
            await contents.ReadAsync(
                Array.ConvertAll(emails, static email => email.Message), projection.Needs,
                async (index, content) =>
                {
                    var email = emails[index];
                    if (content.Text.IsLost)
                    {
                        await contents.RecordNoticeAsync(account.Owner, email);
                    }

                    list.Add(await projection.BuildAsync(
                        BlobIds.OfMessage(email.Id), content, email.AttachesPhotos, name => MetadataOf(email, name)));
                    return projection.Fits;
                },
                call.Request.Aborted);
        }

        return projection.TryReserve() ? get.Respond(account.EmailState, list) : JmapError.ResponseTooLarge;
    }

    private async ValueTask<MethodResult> ParseAsync(JmapCall call)
    {
        var ids = call.Arguments.Require("blobIds").Texts("blobIds") ?? [];
        var projection = new EmailProjection(call, call.Arguments.Texts("properties") ?? EmailProjection.ParseDefaults);
        if ((call.Arguments.CheckArguments() ?? (ids.Length > CoreFeature.MaxObjectsInGet ? TooMany : null))
            is { } error)
        {
            return error;
        }

        var (parsed, notParsable, notFound) = (new JsonObject(), new List<string>(), new List<string>());
        foreach (var id in ids.Distinct().TakeWhile(_ => projection.Fits))
        {
            var blob = await blobs.FindAsync(call, id);

            // A message needs a header field, and not only the empty line.
            if (blob is not null && await blobs.ParseAsync(call, id, blob) is var (open, outline)
                && await EmailContent.ReadAsync(open(), outline) is { Header.Length: > 2 } content)
            {
                parsed[id] = await projection.BuildAsync(
                    id, content, attachesPhotos: true, name => name == "size" ? blob.Size : null);
            }
            else
            {
                (blob is null ? notFound : notParsable).Add(id);
            }
        }

        return !projection.TryReserve() ? JmapError.ResponseTooLarge : new JsonObject
        {
            ["parsed"] = parsed.Count > 0 ? parsed : null,
            ["notParsable"] = notParsable.Count > 0 ? notParsable.ToJson() : null,
            ["notFound"] = notFound.Count > 0 ? notFound.ToJson() : null,
        };
    }
}
