using System.Buffers;
using System.IO.Pipelines;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// The FETCH responses of one command, in pieces: what the folder's view has is written at once, the text of a message
/// is read when its turn comes, and never more of it than the client takes.
/// </summary>
internal sealed class FetchOut(ImapEffect.Fetch fetch, IBodyStore bodies, MessageCache cache, ILogger log)
    : IOutgoing
{
    private readonly FetchItemWriter _items = new(fetch);
    private readonly FetchPieces _pieces = new();
    private readonly TextsAhead _ahead = new(bodies);
    private readonly ArrayBufferWriter<byte> _line = new(1024);
    private readonly bool _needsWhole = fetch.Plan.Sections.Any(static section =>
        section.Part.IsEmpty && section.Offset is null && section.Text is SectionText.All or SectionText.Text);

    /// <summary>What is kept of each message is asked for.</summary>
    private readonly bool _needsHead = (fetch.Plan.Items & FetchItems.Envelope) != 0
        || fetch.Plan.Sections.Any(IsOfHead);

    /// <summary>Something is asked for that differs in a <see cref="Surrogate"/>.</summary>
    private readonly bool _showsText = !fetch.Plan.Sections.IsEmpty
        || (fetch.Plan.Items & (FetchItems.Size | FetchItems.Envelope | FetchItems.OfBody)) != 0;

    private readonly bool _isAllOfHead = fetch.Plan.Sections.All(IsOfHead);

    /// <summary>Null: more or less than whole messages is asked for.</summary>
    private readonly Download? _download = fetch.Plan.IsDownload ? new(fetch, bodies) : null;

    // The message whose response is being written.
    private MessageText? _text;
    private MessageStructure? _structure;
    private int _sectionsLeft;

    private int _next;

    /// <summary>Up to this place it is in memory what the store keeps of the messages.</summary>
    private int _lookedUp;

    private bool NeedsStructure { get; } = (fetch.Plan.Items & FetchItems.OfBody) != 0
        || fetch.Plan.Sections.Any(static section => !IsOfHeader(section)
            && (section.Text != SectionText.All || !section.Part.IsEmpty || section.Form != SectionForm.AsItIs));

    /// <summary>Whole messages that were sent, and their octets.</summary>
    public (int Messages, long Octets) Sent { get; private set; }

    /// <summary>UIDs of the messages that have been removed and could not be read; null: none.</summary>
    public List<uint>? Gone { get; private set; }

    /// <summary>A part was to be decoded whose transfer encoding nobody knows.</summary>
    public bool IsAnyUnknown { get; private set; }

    /// <summary>UIDs of the messages whose header was turned into US-ASCII; null: none.</summary>
    public List<uint>? Downgraded { get; private set; }

    /// <inheritdoc cref="Download.Reading"/>
    public Task Reading => _download?.Reading ?? Task.CompletedTask;

    public bool Write(PipeWriter output)
    {
        if (_download is { IsBegun: true })
        {
            var (messages, octets) = _download.End(output);
            if (messages == 0)
            {
                // Read by itself it turns out to be gone, or comes all the same.
                return false;
            }

            _next += messages;
            Sent = (Sent.Messages + messages, Sent.Octets + octets);
        }

        while (output.UnflushedBytes < IOutgoing.UnflushedMax)
        {
            if (!_pieces.IsEmpty)
            {
                if (!_pieces.TryWrite(output))
                {
                    return false;
                }
            }
            else if (_sectionsLeft > 0)
            {
                return false;
            }
            else if (_next == fetch.Places.Length)
            {
                return true;
            }
            else if (_download is not null && _download.Takes(fetch.View[fetch.Places[_next]]))
            {
                // A client that does not read must not hold two buffers (I8).
                _ahead.Release();
                _download.Begin(output, _next);
                return false;
            }
            else if (!TryWriteKnown(output))
            {
                return false;
            }
        }

        return false;
    }

    public async ValueTask<bool> ReadAsync()
    {
        try
        {
            if (!_pieces.IsEmpty)
            {
                return await _pieces.ReadAsync(_text!).ConfigureAwait(false);
            }

            if (_download is { IsBegun: true })
            {
                await _download.ReadAsync().ConfigureAwait(false);
            }
            else if (_sectionsLeft > 0)
            {
                await AddSectionsAsync(new(64)).ConfigureAwait(false);
            }
            else if (_next >= _lookedUp && (_needsHead || NeedsStructureOf(fetch.View[fetch.Places[_next]])))
            {
                await LookUpAsync().ConfigureAwait(false);
            }
            else
            {
                await BeginAsync(_next++).ConfigureAwait(false);
            }

            return true;
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return false;
        }
    }

    public void Release()
    {
        _ahead.Release();
        _pieces.Release();
    }

    /// <summary>A message of whose text nothing has to be read. False: something has.</summary>
    private bool TryWriteKnown(PipeWriter output)
    {
        var place = fetch.Places[_next];
        var message = fetch.View[place];
        if (!IsKnown(message, out var head, out var structure))
        {
            return false;
        }

        _next++;
        _line.ResetWrittenCount();
        _items.WriteBeginning(_line, place, message);
        _items.WriteTexts(_line, head, structure);
        foreach (var section in fetch.Plan.Sections)
        {
            _items.WriteFields(_line, section, head!.Fields);
        }

        _line.Write(")\r\n"u8);
        output.Write(_line.WrittenSpan);
        return true;
    }

    private bool IsKnown(FolderMessage message, out MessageHead? head, out MessageStructure? structure)
    {
        head = _needsHead ? cache.FindHead(message.Body) : null;
        structure = AsksForStructure ? cache.FindStructure(message.Body) : null;
        return _isAllOfHead && SurrogateReasons(message) == MessageTraits.None && (!_needsHead || head is not null)
            && (!AsksForStructure || (structure is not null && !LacksEnvelopes(structure)));
    }

    /// <summary>What is kept is the form of IMAP4rev1, in which a message/global is like any attached file.</summary>
    private bool LacksEnvelopes(MessageStructure structure) => fetch.IsRevision2 && structure.HasGlobalMessage;

    private MessageTraits SurrogateReasons(in FolderMessage message) =>
        _showsText ? Surrogate.Reasons(message, fetch.IsUtf8) : MessageTraits.None;

    private bool NeedsStructureOf(in FolderMessage message) =>
        NeedsStructure || (SurrogateReasons(message) & MessageTraits.Binary) != 0;

    private bool AsksForStructure => (fetch.Plan.Items & FetchItems.OfBody) != 0;

    /// <summary>Fields of the message itself: where its parts are does not matter.</summary>
    private static bool IsOfHeader(BodySection section) =>
        section.Part.IsEmpty && section.Text is SectionText.HeaderFields or SectionText.HeaderFieldsNot;

    /// <summary>All of these fields are kept.</summary>
    private static bool IsOfHead(BodySection section) => section.Part.IsEmpty
        && section.Text == SectionText.HeaderFields && section.Fields.All(MessageHead.HasField);

    private async ValueTask LookUpAsync()
    {
        var (heads, structures) = (new List<BodyId>(), new List<BodyId>());
        for (_lookedUp = _next;
            _lookedUp < fetch.Places.Length && Math.Max(heads.Count, structures.Count) < IMessageCache.ReadMost;
            _lookedUp++)
        {
            var message = fetch.View[fetch.Places[_lookedUp]];
            var body = message.Body;
            if (_needsHead && cache.FindHead(body) is null)
            {
                heads.Add(body);
            }

            if (NeedsStructureOf(message) && cache.FindStructure(body) is null)
            {
                structures.Add(body);
            }
        }

        await cache.LookUpAsync(CachedText.Envelope, heads).ConfigureAwait(false);
        await cache.LookUpAsync(CachedText.BodyStructure, structures).ConfigureAwait(false);
    }

    /// <summary>What will be read of the messages from this one on.</summary>
    private IEnumerable<BodyBeginning> Wanted(int next)
    {
        for (var first = next; next < fetch.Places.Length; next++)
        {
            var message = fetch.View[fetch.Places[next]];
            if (next > first && _download?.Takes(message) == true)
            {
                yield break;
            }

            if (!IsKnown(message, out _, out _))
            {
                var isWhole = _needsWhole || (NeedsStructure && cache.FindStructure(message.Body) is null);
                yield return new(
                    message.Body, (int)Math.Min(message.Octets, isWhole ? int.MaxValue : MessageText.HeaderOctets));
            }
        }
    }

    private async ValueTask BeginAsync(int next)
    {
        var place = fetch.Places[next];
        var message = fetch.View[place];
        _text = await _ahead.OpenAsync(message, Wanted(next)).ConfigureAwait(false);
        if (!_text.TryPeek(0, 1, out _) && await _text.ReadAsync(0, new byte[1]).ConfigureAwait(false) < 0)
        {
            (Gone ??= []).Add(message.Uid.Value);
            return;
        }

        var (stored, reasons) = (_text, SurrogateReasons(message));
        (_text, var isDowngraded) = await Surrogate.OpenAsync(message, stored, reasons, cache).ConfigureAwait(false);
        if (isDowngraded)
        {
            (Downgraded ??= []).Add(message.Uid.Value);
        }

        _structure = !NeedsStructure ? null
            : _text == stored ? await cache.ReadStructureAsync(message, _text).ConfigureAwait(false)
            : await cache.ReadStructureAsync(message.Body, reasons, _text).ConfigureAwait(false);
        if (AsksForStructure && LacksEnvelopes(_structure!))
        {
            _structure = await MessageStructure.ReadAsync(_text, isRevision2: true).ConfigureAwait(false);
        }

        var head = !_needsHead ? null
            : _text == stored ? await cache.ReadHeadAsync(message, _text).ConfigureAwait(false)
            : await _text.ReadHeaderAsync().ConfigureAwait(false) is { } header ? MessageHead.Of(header) : null;
        if (_needsHead && head is null)
        {
            (Gone ??= []).Add(message.Uid.Value);
            return;
        }

        var output = new ArrayBufferWriter<byte>(512);
        _items.WriteBeginning(output, place, message with { WireOctets = (uint)_text.Length });
        _items.WriteTexts(output, head, _structure);
        _sectionsLeft = fetch.Plan.Sections.Length;
        await AddSectionsAsync(output).ConfigureAwait(false);
    }

    /// <summary>Adds the next section that has a response, so that only one is in memory at a time.</summary>
    private async ValueTask AddSectionsAsync(ArrayBufferWriter<byte> output)
    {
        while (_sectionsLeft > 0)
        {
            output = await AddAsync(fetch.Plan.Sections[^_sectionsLeft], _structure, output).ConfigureAwait(false);
            if (--_sectionsLeft > 0 && !_items.HasNoItem)
            {
                break;
            }
        }

        // A response has items; of a part that nobody can decode there is none.
        if (!_items.HasNoItem)
        {
            output.Write(_sectionsLeft == 0 ? ")\r\n"u8 : ""u8);
            _pieces.Add(output.WrittenMemory);
        }
    }

    private async ValueTask<ArrayBufferWriter<byte>> AddAsync(
        BodySection section, MessageStructure? structure, ArrayBufferWriter<byte> head)
    {
        if (section.Form != SectionForm.AsItIs)
        {
            return await AddDecodedAsync(section, structure!, head).ConfigureAwait(false);
        }

        var found = structure is null || IsOfHeader(section) ? (0, _text!.Length) : structure.Root.Find(section);
        if (found is not var (start, end))
        {
            _items.SayName(head, section);
            head.Say("NIL");
            return head;
        }

        if (section.Text is SectionText.HeaderFields or SectionText.HeaderFieldsNot)
        {
            _items.WriteFields(
                head, section,
                (IsOfHeader(section) ? await _text!.ReadHeaderAsync().ConfigureAwait(false) ?? default
                    : await _text!.ReadRangeAsync(start, end).ConfigureAwait(false)).Span);
            return head;
        }

        _items.SayName(head, section);
        if (section.Offset is { } first)
        {
            start = Math.Min(start + first, end);
            end = Math.Min(start + section.Length, end);
        }

        head.Say($"{{{end - start}}}\r\n");
        _pieces.Add(head.WrittenMemory);
        if (_text!.TryPeek(start, end, out var octets))
        {
            _pieces.Add(octets);
        }
        else
        {
            _pieces.AddRange(start, end);
        }

        if (section.Part.IsEmpty && section.Text == SectionText.All)
        {
            Sent = (Sent.Messages + 1, Sent.Octets + end - start);
        }

        return new(64);
    }

    /// <summary>BINARY and BINARY.SIZE (RFC 9051 §7.5.2). What has a NUL in it goes as a literal8.</summary>
    private async ValueTask<ArrayBufferWriter<byte>> AddDecodedAsync(
        BodySection section, MessageStructure structure, ArrayBufferWriter<byte> head)
    {
        var isSize = section.Form == SectionForm.DecodedSize;
        var part = structure.Root.Find(section.Part);
        if (part is not null && part.Encoding is null)
        {
            IsAnyUnknown = true;
            return head;
        }

        _items.SayItem(head, $"{(isSize ? "BINARY.SIZE" : "BINARY")}[{section.Name}]");
        head.Say(section.Offset is { } offset ? $"<{offset}> " : " ");
        if (part is null || structure.Root.Find(section) is not var (start, end))
        {
            head.Say(isSize ? "0" : "NIL");
            return head;
        }

        var decoded = new DecodedPart(
            start, end, section.Part.IsEmpty ? MimeKit.ContentEncoding.Default : part.Encoding!.Value);
        var (length, hasNul) = await decoded.MeasureAsync(_text!).ConfigureAwait(false);
        if (isSize)
        {
            head.Say(length);
            return head;
        }

        var first = Math.Min(section.Offset ?? 0, length);
        var last = section.Offset is null ? length : Math.Min(first + section.Length, length);
        head.Say($"{(hasNul ? "~" : "")}{{{last - first}}}\r\n");
        _pieces.Add(head.WrittenMemory);
        _pieces.AddRange(first, last, decoded);

        return new(64);
    }
}
