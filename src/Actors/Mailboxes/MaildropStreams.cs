using Akka;
using Akka.Streams;
using Akka.Streams.Dsl;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Streams mailbox snapshots to other nodes with credit-based flow control: a part is sent only when the receiver has
/// granted credit for it. A snapshot is immutable, so its stream continues if the mailbox moves. The number of streams
/// is limited, and an unread stream is abandoned.
/// </summary>
internal sealed class MaildropStreams
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(NodePeer Peer, ulong Stream), ISourceQueueWithComplete<int>> _credits = [];
    private readonly IMaterializer _materializer;
    private readonly ShardAsks _asks;
    private readonly MaildropLinkOptions _options;
    private readonly MaildropMetrics _metrics;

    public MaildropStreams(ShardAsks asks, MaildropLinkOptions options, MaildropMetrics metrics)
    {
        _asks = asks;
        _options = options;
        _metrics = metrics;
        _materializer = asks.System.Materializer();
        metrics.Observe(() => Count);
        asks.Handle(Envelope.BodyOneofCase.MaildropCredit, OnCredit);
        asks.LinkDown += OnLinkDown;
    }

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _credits.Count;
            }
        }
    }

    /// <summary>Starts a stream. Returns false if too many are running.</summary>
    /// <param name="first">The first part, which is already serialized.</param>
    public bool TryBegin(NodePeer peer, OpenMaildrop open, MaildropPartWriter rest, ReadOnlyMemory<byte> first)
    {
        var stream = open.Stream;
        ISourceQueueWithComplete<int> credit;
        Task<Done> ended;
        lock (_gate)
        {
            if (_credits.Count >= _options.StreamsMax || _credits.ContainsKey((peer, stream)))
            {
                return false;
            }

            var parts = Parts(rest, first).GetEnumerator();
            (credit, ended) = Source.Queue<int>(_options.PartsAhead, OverflowStrategy.Fail)
                .SelectMany(credit => Next(parts, credit))
                .TakeWhile(static part => !part.IsLast, inclusive: true)
                .IdleTimeout(_options.StreamPatience)
                .SelectAsync(1, part => SendAsync(peer, stream, part.Octets))
                .ToMaterialized(Sink.Ignore<int>(), Keep.Both)
                .Run(_materializer);
            _credits.Add((peer, stream), credit);
        }

        _ = credit.OfferAsync((int)Math.Min(open.Parts, (uint)_options.PartsAhead));
        _ = EndAsync(peer, stream, ended);
        return true;
    }

    /// <summary>
    /// Yields the parts. Each has its own buffer, because the next is built while the previous one is being sent.
    /// </summary>
    private IEnumerable<PartOfMaildrop> Parts(MaildropPartWriter rest, ReadOnlyMemory<byte> first)
    {
        yield return new(first, rest.IsAtEnd);
        while (!rest.IsAtEnd)
        {
            var part = new byte[_options.PartOctets];
            yield return new(part.AsMemory(0, rest.Write(part)), rest.IsAtEnd);
        }
    }

    private static IEnumerable<PartOfMaildrop> Next(IEnumerator<PartOfMaildrop> parts, int credit)
    {
        for (; credit > 0 && parts.MoveNext(); credit--)
        {
            yield return parts.Current;
        }
    }

    /// <exception cref="AskFailedException">The link is down, or its queue has been full for too long.</exception>
    private async Task<int> SendAsync(NodePeer peer, ulong stream, ReadOnlyMemory<byte> part)
    {
        var since = _asks.Time.GetTimestamp();
        while (!_asks.Tell(peer, Part(stream, part), LinkLane.Bulk))
        {
            if (!_asks.Links.IsUp(peer) || _asks.Time.GetElapsedTime(since) > _options.StreamPatience)
            {
                throw new AskFailedException(AskFailure.Interrupted);
            }

            await Task.Delay(_options.SendPause, _asks.Time);
        }

        _metrics.Sent(part.Length);
        return part.Length;
    }

    private async Task EndAsync(NodePeer peer, ulong stream, Task<Done> ended)
    {
        try
        {
            await ended;
        }
        catch (Exception)
        {
            // The receiver is gone or has stopped reading. An empty part tells it that the stream has failed.
            _metrics.GivenUp();
            _asks.Tell(peer, Part(stream, default), LinkLane.Bulk);
        }

        lock (_gate)
        {
            _credits.Remove((peer, stream));
        }
    }

    private static Envelope Part(ulong stream, ReadOnlyMemory<byte> part) => new()
    {
        MaildropPart = new MaildropPart { Stream = stream, Part = UnsafeByteOperations.UnsafeWrap(part) },
    };

    /// <summary>Takes the receiver's credit for more parts; a credit of 0 cancels the stream.</summary>
    private void OnCredit(RemoteAsk tell)
    {
        var given = tell.Envelope.MaildropCredit;
        ISourceQueueWithComplete<int>? credit;
        lock (_gate)
        {
            _credits.TryGetValue((tell.From, given.Stream), out credit);
        }

        if (given.Parts == 0)
        {
            credit?.Fail(new AskFailedException(AskFailure.Interrupted));
        }
        else
        {
            credit?.OfferAsync((int)Math.Min(given.Parts, (uint)_options.PartsAhead));
        }
    }

    private void OnLinkDown(NodePeer peer)
    {
        ISourceQueueWithComplete<int>[] gone;
        lock (_gate)
        {
            gone = [.. _credits.Where(each => each.Key.Peer == peer).Select(static each => each.Value)];
        }

        foreach (var credit in gone)
        {
            credit.Fail(new AskFailedException(AskFailure.Interrupted));
        }
    }

    private readonly record struct PartOfMaildrop(ReadOnlyMemory<byte> Octets, bool IsLast);
}
