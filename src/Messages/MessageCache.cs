using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Messages.Stored;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Messages;

/// <summary>
/// Caches the parsed envelopes and MIME structures of messages, both in memory and in the store. Entries are keyed by
/// body, which never changes and is shared by all copies of a message.
/// </summary>
internal sealed class MessageCache(IMessageCache store, CacheWriter writer, TimeProvider time)
{
    /// <summary>The number of entries that a search loads in one round trip.</summary>
    public const int LookupMax = 4 * IMessageCache.ReadMost;

    /// <summary>The maximum number of envelopes in memory, at about 1 KB each.</summary>
    private const int HeadsMax = 32 * 1024;

    /// <summary>The maximum number of structures in memory, at about 2 KB each.</summary>
    private const int StructuresMax = 8 * 1024;

    /// <summary>
    /// Larger entries are rare and are not stored. They are recomputed for each request or on each node.
    /// </summary>
    private const int OctetsMax = 8 * 1024;

    /// <summary>Structures up to this size are kept in memory, for clients that fetch one part after another.</summary>
    private const int LongOctetsMax = 512 * 1024;
    private const int LongStructuresMax = 32;

    /// <summary>The maximum number of decoded parts whose layout is in memory, at up to 100 KB each.</summary>
    private const int LayoutsMax = 256;

    private readonly BoundedCache<BodyId, MessageHead> _heads = new(HeadsMax, TimeSpan.FromHours(1), time);
    private readonly BoundedCache<BodyId, MessageStructure> _structures =
        new(StructuresMax, TimeSpan.FromHours(1), time);

    private readonly BoundedCache<BodyId, MessageStructure> _longStructures =
        new(LongStructuresMax, TimeSpan.FromHours(1), time);

    private readonly BoundedCache<(BodyId, MessageTraits), MessageStructure> _surrogates =
        new(StructuresMax, TimeSpan.FromHours(1), time);

    private readonly BoundedCache<BodyId, MessageOutline> _outlines = new(StructuresMax, TimeSpan.FromHours(1), time);
    private readonly BoundedCache<BodyId, MessageOutline> _longOutlines =
        new(LongStructuresMax, TimeSpan.FromHours(1), time);

    private readonly BoundedCache<DecodedPartKey, DecodedLayout> _layouts =
        new(LayoutsMax, TimeSpan.FromHours(1), time);

    /// <summary>Returns null if the entry is not in memory, and must be loaded or computed.</summary>
    public MessageHead? FindHead(BodyId body) => _heads.TryGet(body, out var head) ? head : null;

    /// <inheritdoc cref="FindHead"/>
    public MessageStructure? FindStructure(BodyId body) =>
        _structures.TryGet(body, out var known) || _longStructures.TryGet(body, out known) ? known : null;

    /// <summary>Like <see cref="FindOutline"/>, but the result may lack its parts.</summary>
    public MessageOutline? FindSummary(BodyId body) => _outlines.TryGet(body, out var known) ? known : null;

    /// <inheritdoc cref="FindHead"/>
    public MessageOutline? FindOutline(BodyId body)
    {
        if (FindSummary(body) is { Root: not null } whole)
        {
            return whole;
        }

        return _longOutlines.TryGet(body, out var known) ? known : null;
    }

    /// <summary>Loads the stored cache entries for these bodies into memory.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public ValueTask LookUpAsync(CachedText kind, IReadOnlyList<BodyId> bodies) => LookUpAsync([(kind, bodies)]);

    /// <summary>Loads entries of several kinds in one round trip.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask LookUpAsync((CachedText Kind, IEnumerable<BodyId> Bodies)[] wanted)
    {
        var requests = wanted.SelectMany(
            static one => one.Bodies.Chunk(IMessageCache.ReadMost).Select(chunk => (one.Kind, Bodies: chunk)));
        var pages = await ReadGroup.ReadAllAsync(
            requests, request => store.ReadAsync(request.Kind, request.Bodies, CancellationToken.None))
            .ConfigureAwait(false);
        foreach (var (body, kind, octets) in pages.SelectMany(static page => page))
        {
            if (kind == CachedText.Envelope && CachedForm.Head(octets) is { } head)
            {
                _heads.Set(body, head);
            }
            else if (kind == CachedText.BodyStructure && CachedForm.Structure(octets) is { } structure)
            {
                _structures.Set(body, structure);
            }
            else if (kind == CachedText.Outline && CachedForm.Outline(octets) is { } outline)
            {
                _outlines.Set(body, outline);
            }
        }
    }

    /// <summary>
    /// Returns the cached envelope and fields, or parses the header. Null if the message was deleted.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask<MessageHead?> ReadHeadAsync(FolderMessage message, MessageText text)
    {
        if (FindHead(message.Body) is { } known)
        {
            return known;
        }

        if (await text.ReadHeaderAsync(HeaderText.OctetsMax).ConfigureAwait(false) is not { } header)
        {
            return null;
        }

        var charset = await CharsetHints.ReadForHeaderAsync(text, header).ConfigureAwait(false);
        var head = MessageHead.Of(header, charset);
        if (head.Envelope.Length + head.Fields.Length <= OctetsMax)
        {
            _heads.Set(message.Body, head);
            writer.Keep(new(message.Body, CachedText.Envelope, CachedForm.Of(head)));
        }

        return head;
    }

    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask<MessageStructure> ReadStructureAsync(FolderMessage message, MessageText text)
    {
        if (FindStructure(message.Body) is { } known)
        {
            return known;
        }

        var structure = await MessageStructure.ReadAsync(text).ConfigureAwait(false);
        if (structure.Octets <= OctetsMax)
        {
            _structures.Set(message.Body, structure);
            writer.Keep(new(message.Body, CachedText.BodyStructure, CachedForm.Of(structure)));
        }
        else if (structure.Octets <= LongOctetsMax)
        {
            _longStructures.Set(message.Body, structure);
        }

        return structure;
    }

    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask<MessageOutline> ReadOutlineAsync(FolderMessage message, MessageText text)
    {
        if (FindOutline(message.Body) is { } known)
        {
            return known;
        }

        var outline = await OutlineReader.ReadAsync(text).ConfigureAwait(false);
        var octets = outline.CalculateSize();
        var kept = octets <= OctetsMax ? outline : new()
        {
            Preview = outline.Preview,
            HasAttachment = outline.HasAttachment,
            HasPhoto = BodyParts.ContainsPhoto(outline),
        };
        _outlines.Set(message.Body, kept);
        writer.Keep(new(message.Body, CachedText.Outline, CachedForm.Of(kept)));
        if (octets is > OctetsMax and <= LongOctetsMax)
        {
            _longOutlines.Set(message.Body, outline);
        }

        return outline;
    }

    /// <summary>Measures a part. The layout of a large one is kept in memory, for the client's next piece.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask<DecodedLayout> ReadLayoutAsync(DecodedPartKey key, DecodedPart part, MessageText text)
    {
        if (!text.IsLost && _layouts.TryGet(key, out var known))
        {
            return known;
        }

        var layout = await part.MeasureAsync(text).ConfigureAwait(false);
        if (!text.IsLost && part.IsAtEnd && layout.Points.Length > 1)
        {
            _layouts.Set(key, layout);
        }

        return layout;
    }

    /// <summary>The structure of a <see cref="Surrogate"/>, which is kept in memory only.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask<MessageStructure> ReadStructureAsync(BodyId body, MessageTraits reasons, MessageText text)
    {
        if (!_surrogates.TryGet((body, reasons), out var structure))
        {
            structure = await MessageStructure.ReadAsync(text).ConfigureAwait(false);
            if (structure.Octets <= OctetsMax)
            {
                _surrogates.Set((body, reasons), structure);
            }
        }

        return structure;
    }
}
