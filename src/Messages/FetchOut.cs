using System.Buffers;
using System.IO.Pipelines;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Messages;

/// <summary>
/// Streams the responses to one FETCH command. Data from the folder view is written immediately. A message's content is
/// read only when it is next, and only as fast as the client receives it.
/// </summary>
internal sealed class FetchOut(ImapEffect.Fetch fetch, IBodyStore bodies, MessageCache cache, ILogger log)
    : IOutgoing
{
    /// <summary>FETCH gives up after this many unreadable objects, because each can take a timeout.</summary>
    private const int UnavailableMax = 4;

    /// <summary>Up to this many bytes before a section are read along with it, which saves a round trip.</summary>
    private const int SkippedOctetsMax = 64 * 1024;

    private readonly FetchItemWriter _items = new(fetch);
    private readonly FetchPieces _pieces = new();
    private readonly TextsAhead _ahead = new(bodies);
    private readonly ArrayBufferWriter<byte> _line = new(1024);
    private readonly bool _needsWhole = fetch.Plan.Sections.Any(static section =>
        section.Part.IsEmpty && section.Offset is null && section.Text is SectionText.All or SectionText.Text);

    /// <summary>True if the request needs each message's cached envelope or header fields.</summary>
    private readonly bool _needsHead = (fetch.Plan.Items & FetchItems.Envelope) != 0
        || fetch.Plan.Sections.Any(IsOfHead);

    /// <summary>True if the request includes an item that would differ in a <see cref="Surrogate"/>.</summary>
    private readonly bool _showsText = !fetch.Plan.Sections.IsEmpty
        || (fetch.Plan.Items & (FetchItems.Size | FetchItems.Envelope | FetchItems.OfBody)) != 0;

    private readonly bool _isAllOfHead = fetch.Plan.Sections.All(IsOfHead);

    /// <summary>The fast path for whole messages, or null if the request does not qualify.</summary>
    private readonly Download? _download = fetch.Plan.IsDownload ? new(fetch, bodies) : null;

    // The message whose response is being written.
    private MessageText? _text;
    private MessageStructure? _structure;
    private int _sectionsLeft;

    private int _next;
    private int _unavailable;

    /// <summary>Messages before this index have already been looked up in the store's cache.</summary>
    private int _lookedUp;

    private bool NeedsStructure { get; } = (fetch.Plan.Items & FetchItems.OfBody) != 0
        || fetch.Plan.Sections.Any(static section => !IsOfHeader(section)
            && (section.Text != SectionText.All || !section.Part.IsEmpty || section.Form != SectionForm.AsItIs));

    /// <summary>The number of whole messages that were sent, and their total bytes.</summary>
    public (int Messages, long Octets) Sent { get; private set; }

    /// <summary>
    /// The UIDs of messages that could not be read because they were deleted; null if there are none.
    /// </summary>
    public List<uint>? Gone { get; private set; }

    /// <summary>True if a part could not be decoded because its transfer encoding is unknown.</summary>
    public bool IsAnyUnknown { get; private set; }

    /// <summary>True if a message was skipped because the database or its object is unavailable.</summary>
    public bool IsAnyUnavailable => _unavailable > 0;

    /// <summary>The UIDs of messages whose header was downgraded to US-ASCII; null if there are none.</summary>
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
                // The store did not return the first message. Read it separately to learn whether it was deleted.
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
                // Release the read-ahead buffer, so that a stalled client never holds two buffers (invariant I8).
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
        var (isInLiteral, isInResponse) = (!_pieces.IsEmpty, _sectionsLeft > 0);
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
            else if (!isInResponse && _next >= _lookedUp
                && (_needsHead || NeedsStructureOf(fetch.View[fetch.Places[_next]])))
            {
                await LookUpAsync().ConfigureAwait(false);
            }
            else
            {
                await ContinueAsync(isInResponse).ConfigureAwait(false);
            }

            return true;
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return !isInLiteral && Skip(isInResponse, isObject: e.InnerException is ObjectStoreException);
        }
    }

    public void Release()
    {
        _ahead.Release();
        _pieces.Release();
    }

    /// <summary>
    /// Leaves out the rest of a message that cannot be read, and all later ones if the database has failed. The command
    /// then ends with NO.
    /// </summary>
    private bool Skip(bool isInResponse, bool isObject)
    {
        // After a failed run, its first message is read on its own.
        if (_download is not { IsBegun: true })
        {
            _pieces.Add(isInResponse ? ")\r\n"u8.ToArray() : default);
            (_sectionsLeft, _next) = (0, ++_unavailable < UnavailableMax && isObject ? _next : fetch.Places.Length);
        }

        return true;
    }

    /// <summary>Writes the next response from cached data. Returns false if the message has to be read.</summary>
    private bool TryWriteKnown(PipeWriter output)
    {
        var index = fetch.Places[_next];
        var message = fetch.View[index];
        if (!IsKnown(message, out var head, out var structure))
        {
            return false;
        }

        _next++;
        _line.ResetWrittenCount();
        _items.WriteBeginning(_line, index, message);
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

    /// <summary>The cache has the IMAP4rev1 structure, which lacks the envelopes of message/global parts.</summary>
    private bool LacksEnvelopes(MessageStructure structure) => fetch.IsRevision2 && structure.HasGlobalMessage;

    private MessageTraits SurrogateReasons(in FolderMessage message) =>
        _showsText ? Surrogate.Reasons(message, fetch.IsUtf8) : MessageTraits.None;

    private bool NeedsStructureOf(in FolderMessage message) =>
        ReadsStructure(message) || (SurrogateReasons(message) & MessageTraits.Binary) != 0;

    /// <summary>BODY[HEADER] of an object is found without the structure, which would need the whole object.</summary>
    private bool ReadsStructure(in FolderMessage message) => NeedsStructure && !(bodies.MayBeObject(message.Octets)
        && !AsksForStructure && fetch.Plan.Sections.All(static section => IsOfHeader(section) || IsHeader(section)));

    private static bool IsHeader(BodySection section) =>
        section is { Part.IsEmpty: true, Text: SectionText.Header, Form: SectionForm.AsItIs };

    private bool AsksForStructure => (fetch.Plan.Items & FetchItems.OfBody) != 0;

    /// <summary>True if the section selects top-level header fields, which needs no MIME structure.</summary>
    private static bool IsOfHeader(BodySection section) =>
        section.Part.IsEmpty && section.Text is SectionText.HeaderFields or SectionText.HeaderFieldsNot;

    /// <summary>True if the section selects only header fields that are cached.</summary>
    private static bool IsOfHead(BodySection section) => section.Part.IsEmpty
        && section.Text == SectionText.HeaderFields && section.Fields.All(MessageHead.HasField);

    private async ValueTask LookUpAsync()
    {
        var (heads, structures) = (new List<BodyId>(), new List<FolderMessage>());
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
                structures.Add(message);
            }
        }

        await cache.LookUpAsync(CachedText.Envelope, heads).ConfigureAwait(false);

        // A message without a cached envelope is probably new. It must be read anyway, and a small one is read whole.
        structures.RemoveAll(message =>
            _needsHead && message.Octets <= BodyLayout.HeadOctetsMax && cache.FindHead(message.Body) is null);
        await cache.LookUpAsync(CachedText.BodyStructure, structures.ConvertAll(static message => message.Body))
            .ConfigureAwait(false);
    }

    /// <summary>Lists the messages to read ahead from this index on, and how much of each is needed.</summary>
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
                var (octets, readsOn) = Extent(message);
                yield return new(message.Body, (int)Math.Min(message.Octets, Math.Min(octets, int.MaxValue)));
                if (readsOn)
                {
                    // The last message of a read can use the whole buffer for its further reads.
                    yield break;
                }
            }
        }
    }

    /// <summary>Returns how many leading bytes to read ahead, and whether a long section lies beyond them.</summary>
    private (long Octets, bool ReadsOn) Extent(in FolderMessage message)
    {
        var structure = ReadsStructure(message) ? cache.FindStructure(message.Body) : null;
        if (_needsWhole || (structure is null && ReadsStructure(message)))
        {
            return (message.Octets, false);
        }

        var (octets, readsOn) = ((long)MessageText.HeaderOctets, false);
        foreach (var section in fetch.Plan.Sections)
        {
            if (IsOfHeader(section) || bodies.MayBeObject(message.Octets)
                || (structure is null ? (0, message.Octets) : structure.Root.Find(section)) is not { } range)
            {
                continue;
            }

            var (start, end) = section.Form == SectionForm.AsItIs ? Partial(section, range) : range;
            octets = start <= SkippedOctetsMax ? Math.Max(octets, end) : octets;
            readsOn |= start > SkippedOctetsMax && end - start > SkippedOctetsMax;
        }

        return (octets, readsOn);
    }

    /// <summary>Applies the section's &lt;offset.length&gt;, if it has one.</summary>
    private static (long Start, long End) Partial(BodySection section, (long Start, long End) range) =>
        section.Offset is not { } first ? range
        : (Math.Min(range.Start + first, range.End), Math.Min(range.Start + first + section.Length, range.End));

    /// <summary>Prepares the next section or message. A lost message is answered from a notice.</summary>
    private async ValueTask ContinueAsync(bool isInResponse)
    {
        try
        {
            await (isInResponse
                ? AddSectionsAsync(new(64)).ConfigureAwait(false) : BeginAsync(_next++).ConfigureAwait(false));
        }
        catch (StoreUnavailableException failure) when (failure.IsBodyLost())
        {
            var index = fetch.Places[_next - 1];
            _text = await MessageText.OfLostAsync(bodies, fetch.View[index]).ConfigureAwait(false);
            _structure = await MessageStructure.ReadAsync(_text).ConfigureAwait(false);
            var head = MessageHead.Of(await _text.ReadHeaderAsync().ConfigureAwait(false) ?? default);
            await (isInResponse
                ? AddSectionsAsync(new(64)).ConfigureAwait(false) : RespondAsync(index, head).ConfigureAwait(false));
        }
    }

    private async ValueTask BeginAsync(int next)
    {
        var index = fetch.Places[next];
        var message = fetch.View[index];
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

        _structure = !ReadsStructure(message) ? null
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

        await RespondAsync(index, head).ConfigureAwait(false);
    }

    private ValueTask RespondAsync(int index, MessageHead? head)
    {
        var output = new ArrayBufferWriter<byte>(512);
        _items.WriteBeginning(output, index, fetch.View[index] with { WireOctets = (uint)_text!.Length });
        _items.WriteTexts(output, head, _structure);
        _sectionsLeft = fetch.Plan.Sections.Length;
        return AddSectionsAsync(output);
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

        // A FETCH response needs at least one item, so omit it if the only parts could not be decoded.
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

        var found = structure is null && IsHeader(section)
            ? (0, (await _text!.ReadHeaderAsync().ConfigureAwait(false))?.Length ?? 0)
            : structure is null || IsOfHeader(section) ? (0, _text!.Length) : structure.Root.Find(section);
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
        (start, end) = Partial(section, (start, end));
        _text!.NeededEnd = end;
        if (_text.MayBeObject && start < end)
        {
            // A literal cannot be taken back, so an object that is out of reach must be found out first.
            _ = await _text.ReadAsync(end - 1, new byte[1]).ConfigureAwait(false);
        }

        head.Say($"{{{end - start}}}\r\n");
        _pieces.Add(head.WrittenMemory);
        if (_text.TryPeek(start, end, out var octets))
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

    /// <summary>Adds BINARY or BINARY.SIZE (RFC 9051 §7.5.2). Data that contains NUL is sent as a literal8.</summary>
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

        _text!.NeededEnd = end;
        var decoded = new DecodedPart(
            start, end, section.Part.IsEmpty ? MimeKit.ContentEncoding.Default : part.Encoding!.Value);
        var (length, hasNul) = await decoded.MeasureAsync(_text).ConfigureAwait(false);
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
