using System.Security.Cryptography;
using MailCluster.Intake;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Text;
using MimeKit.Utils;

namespace MailCluster.Jmap.Emails;

/// <summary>Writes the message for an Email that Email/set creates (RFC 8621 §4.6).</summary>
internal sealed class EmailComposer(BlobFinder finder, JmapSettings settings, ISubmissions listener, TimeProvider time)
{
    /// <summary>In base64, this takes 96% of the largest message that can be sent. The rest is for the text.</summary>
    public long MaxAttachmentsSize => listener.Rules is { } rules
        ? Math.Min(rules.MaxMessageSize * 7 / 10, settings.MaxUploadSize) : settings.MaxUploadSize;

    /// <summary>Reports the ids that the attached blobs have in the new Email (RFC 8620 §6).</summary>
    public static void AddBlobIds(JsonObject email, JsonObject created)
    {
        var parts = new DraftReader(new(email)).Read().Leaves.Index().Where(static one => one.Item.BlobId is not null);
        foreach (var property in parts.GroupBy(static one => one.Item.Source.Property))
        {
            foreach (var (index, part) in property)
            {
                part.Source.Json.Remove("partId");
                part.Source.Json["blobId"] = BlobIds.OfPart(created["blobId"].AsText()!, index + 1);
            }

            created[property.Key] = email[property.Key]!.DeepClone();
        }
    }

    /// <summary>Returns the message with CRLF line endings, or a SetError.</summary>
    /// <param name="email">The caller checks mailboxIds, keywords and receivedAt.</param>
    public async ValueTask<(Stream? Message, JmapError? Error)> ComposeAsync(JmapCall call, JsonObject email)
    {
        var fields = new JsonFields(email);
        _ = (fields.Node("mailboxIds"), fields.Node("keywords"), fields.Node("receivedAt"));
        var reader = new DraftReader(fields);
        var root = reader.Read();
        if ((reader.IsTooLarge ? new("tooLarge", "The Email has too many parts, header fields or texts.")
            : fields.CheckProperties()) is { } error)
        {
            return (null, error);
        }

        var blobs = new Dictionary<string, Blob>();
        foreach (var id in reader.BlobIds.Distinct())
        {
            if (await finder.FindAsync(call, id) is { } blob)
            {
                blobs[id] = blob;
            }
        }

        if (reader.BlobIds.Except(blobs.Keys).ToJson() is { Count: > 0 } missing)
        {
            return (null, new JmapError("blobNotFound").With("notFound", missing));
        }

        if (reader.BlobIds.Sum(id => blobs[id].Size) > MaxAttachmentsSize)
        {
            return (null, new("tooLarge", $"The attachments can have at most {MaxAttachmentsSize} bytes."));
        }

        var domain = DomainName.ToAscii(call.Account.Address.Split('@')[^1]);
        AddIfMissing("Date", DateUtils.FormatDate(time.GetUtcNow()));
        AddIfMissing("Message-ID", $"<{RandomNumberGenerator.GetHexString(32, lowercase: true)}@{domain}>");
        AddIfMissing("MIME-Version", "1.0");
        return (new ChunkStream(root.WriteAsync(blobs)), null);

        void AddIfMissing(string name, string value) => root.Fields.TryAdd(name, $"{name}: {value}\r\n");
    }
}
