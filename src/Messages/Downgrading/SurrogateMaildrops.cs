using System.Collections.Concurrent;
using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Wire;

namespace MailCluster.Messages.Downgrading;

/// <summary>
/// Presents maildrops to POP3 clients that have not enabled UTF8 (RFC 6856 §2.1). Every message stays readable, and its
/// listed size is that of the downgraded form. Each node computes a size once, from the header, and caches it.
/// A message whose header is out of reach keeps its stored size, and cannot be retrieved in that session.
/// </summary>
internal sealed class SurrogateMaildrops(IMailStore store)
{
    /// <summary>The cache holds about 10 MB at this size. It is cleared when it is full.</summary>
    private const int SizesMax = 100_000;

    private readonly ConcurrentDictionary<BodyId, Difference> _differences = new();

    /// <summary>Returns the downgraded maildrop, or the original snapshot and store if no message needs UTF8.</summary>
    /// <exception cref="StoreUnavailableException">The database cannot be read.</exception>
    public async ValueTask<(MaildropSnapshot Snapshot, IBodyStore Bodies)> ShowAsync(
        MaildropSnapshot snapshot, CancellationToken cancellationToken)
    {
        var surrogates = snapshot.Messages.Where(static entry => entry.HasUtf8Header)
            .Select(static entry => entry.Body).ToHashSet();
        if (surrogates.Count == 0)
        {
            return (snapshot, store.Bodies);
        }

        HashSet<BodyId> unmeasured = [];
        var messages = ImmutableArray.CreateBuilder<MessageEntry>(snapshot.Messages.Length);
        foreach (var entry in snapshot.Messages)
        {
            var shown = entry;
            try
            {
                if (surrogates.Contains(entry.Body) && !unmeasured.Contains(entry.Body))
                {
                    shown = await ShowAsync(entry, cancellationToken);
                }
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyUnreadable())
            {
                unmeasured.Add(entry.Body);
            }
            catch (StoreUnavailableException failure) when (failure.IsObjectStoreDown())
            {
                // Each further packed message could take a timeout, so none is tried.
                var unknown = surrogates.Where(body => !_differences.ContainsKey(body));
                unmeasured.UnionWith(await store.Bodies.FindPackedAsync(unknown, cancellationToken));
                unmeasured.Add(entry.Body);
            }

            messages.Add(shown);
        }

        var bodies = new SurrogateBodies(store.Bodies, surrogates, unmeasured);
        return (snapshot with { Messages = messages.MoveToImmutable() }, bodies);
    }

    private async ValueTask<MessageEntry> ShowAsync(MessageEntry entry, CancellationToken cancellationToken)
    {
        if (!_differences.TryGetValue(entry.Body, out var difference))
        {
            difference = await MeasureAsync(entry, cancellationToken);
            if (_differences.Count >= SizesMax)
            {
                _differences.Clear();
            }

            _differences[entry.Body] = difference;
        }

        return entry with
        {
            Octets = (uint)(entry.Octets + difference.Octets),
            WireOctets = (uint)(entry.WireOctets + difference.WireOctets),
        };
    }

    private async ValueTask<Difference> MeasureAsync(MessageEntry entry, CancellationToken cancellationToken)
    {
        var stored = await StoredHeader.ReadAsync(store.Bodies, entry.Body, cancellationToken);
        var shown = AsciiHeader.Of(stored).Length;
        var wire = new WireOctetCounter();
        wire.Add(stored);
        var isAll = stored.Length == entry.Octets;
        var storedOnWire = entry.EndsLinesInCrLf ? wire.Total(finish: isAll) : stored.Length;
        return new Difference(Octets: shown - stored.Length, WireOctets: shown - storedOnWire);
    }

    private readonly record struct Difference(long Octets, long WireOctets);
}
