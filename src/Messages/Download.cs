using System.Buffers;
using System.IO.Pipelines;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// FETCH of BODY[] alone, for runs of messages that go out as they are stored. The store reads them straight into the
/// connection's buffer, between their response lines, so that a run is one read and one send, and is never copied.
/// </summary>
internal sealed class Download(ImapEffect.Fetch fetch, IBodyStore bodies)
{
    /// <summary>Octets of a run with its lines: what a client that does not read may hold (I8).</summary>
    private const int OctetsMost = 256 * 1024;

    /// <summary>Leaves room for the response line. One with very many keywords makes its run a little larger.</summary>
    private const int MessageOctetsMost = OctetsMost - (8 * 1024);

    private const int MessagesMost = 64;

    private readonly FetchItemWriter _items = new(fetch);
    private readonly List<BodyBeginning> _run = [];

    /// <summary>What stands in the gaps before the messages of the run, one behind the other.</summary>
    private readonly ArrayBufferWriter<byte> _gaps = new();

    private Memory<byte> _buffer;

    /// <summary>Messages of the run that the store had.</summary>
    private int _read;

    /// <summary>The buffer of a run is taken; nothing else may be written or flushed until <see cref="End"/>.</summary>
    public bool IsBegun => _run.Count > 0;

    /// <summary>The store writes into the connection's buffer until this completes.</summary>
    public Task Reading { get; private set; } = Task.CompletedTask;

    private static ReadOnlySpan<byte> ResponseEnd => ")\r\n"u8;

    /// <summary>The message fits into a run, and needs neither other line ends nor a <see cref="Surrogate"/>.</summary>
    public bool Takes(in FolderMessage message) => message.Octets <= MessageOctetsMost
        && message.Octets == message.WireOctets && Surrogate.Reasons(message, fetch.IsUtf8) == MessageTraits.None;

    /// <summary>Takes the buffer for a run.</summary>
    /// <param name="first">Index into the places of the FETCH, of a message that it <see cref="Takes"/>.</param>
    public void Begin(PipeWriter output, int first)
    {
        _gaps.ResetWrittenCount();
        var octets = ResponseEnd.Length;
        foreach (var place in fetch.Places.AsSpan()[first..])
        {
            var message = fetch.View[place];
            if (_run.Count == MessagesMost || !Takes(message))
            {
                break;
            }

            var gap = WriteGap(place, message);
            if (IsBegun && octets + gap + message.Octets > OctetsMost)
            {
                break;
            }

            _run.Add(new(message.Body, (int)message.Octets) { Gap = gap });
            octets += gap + (int)message.Octets;
        }

        _buffer = output.GetMemory(octets);
    }

    /// <exception cref="StoreUnavailableException">From the task: the store cannot be read.</exception>
    public Task ReadAsync() => Reading = ReadRunAsync();

    /// <summary>After <see cref="ReadAsync"/>: hands over the responses up to the first message that is gone.</summary>
    public (int Messages, long Octets) End(PipeWriter output)
    {
        var (count, octets, end) = (_read, 0L, 0);
        var gaps = _gaps.WrittenSpan;
        for (var i = 0; i < count; i++)
        {
            gaps[.._run[i].Gap].CopyTo(_buffer.Span[end..]);
            gaps = gaps[_run[i].Gap..];
            var text = _buffer.Span.Slice(end + _run[i].Gap, _run[i].Octets);
            if (text.Contains((byte)0))
            {
                text.Replace((byte)0, ImapText.InPlaceOfNul);
            }

            end += _run[i].Gap + text.Length;
            octets += text.Length;
        }

        output.Advance(end);
        output.Write(count > 0 ? ResponseEnd : []);
        (_buffer, _read) = (default, 0);
        _run.Clear();
        return (count, octets);
    }

    private async Task ReadRunAsync() =>
        _read = await bodies.ReadToSendAsync(_run.ToArray(), _buffer, CancellationToken.None).ConfigureAwait(false);

    /// <summary>The end of the response before, and this one up to its literal. Returns how many octets.</summary>
    private int WriteGap(int place, in FolderMessage message)
    {
        var before = _gaps.WrittenCount;
        _gaps.Write(IsBegun ? ResponseEnd : []);
        _items.WriteBeginning(_gaps, place, message);
        _items.SayName(_gaps, fetch.Plan.Sections[0]);
        _gaps.Say($"{{{message.Octets}}}\r\n");
        return _gaps.WrittenCount - before;
    }
}
