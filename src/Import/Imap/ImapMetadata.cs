using System.Text;
using MailKit;
using MailKit.Net.Imap;
using Annotation = MailCluster.Shared.Imap.Annotation;

namespace MailCluster.Import.Imap;

/// <summary>
/// Reads the METADATA of one account. MailKit puts the option DEPTH after the folder's name, which Dovecot refuses.
/// Only the entries that RFC 5464 defines can be read then.
/// </summary>
internal sealed class ImapMetadata
{
    private bool _refusesDepth;

    /// <param name="folder">Null for the server entries. The shared ones among those are not the user's.</param>
    public async Task<SourceMetadata> ReadAsync(
        ImapClient client, IMailFolder? folder, bool isPublic, CancellationToken cancellationToken)
    {
        string[] roots = folder is null ? ["/private"] : isPublic ? ["/shared"] : ["/private", "/shared"];
        var asked = _refusesDepth ? Array.ConvertAll(roots, static root => $"{root}/comment") : null;
        var options = new MetadataOptions { Depth = _refusesDepth ? 0 : int.MaxValue };
        var tags = Array.ConvertAll(asked ?? roots, static name => new MetadataTag(name));
        try
        {
            var entries = await (folder?.GetMetadataAsync(options, tags, cancellationToken)
                ?? client.GetMetadataAsync(options, tags, cancellationToken));

            // MailKit returns NIL as an empty string.
            return new(
                entries.Where(static entry => !string.IsNullOrEmpty(entry.Value)).Select(static entry =>
                    new Annotation(entry.Tag.Id.ToLowerInvariant(), Encoding.UTF8.GetBytes(entry.Value!))),
                asked);
        }
        catch (ImapCommandException fault)
            when (!_refusesDepth && fault.Response == ImapCommandResponse.Bad && !ImapPacing.IsTemporary(fault))
        {
            _refusesDepth = true;
            return await ReadAsync(client, folder, isPublic, cancellationToken);
        }
    }
}
