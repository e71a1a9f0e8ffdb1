using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Intake.JunkControl;

/// <summary>
/// Defers the first attempt of each network, sender and recipient (RFC 6647 §5). If SPF passes, the retry may come from
/// any network that SPF also allows. A client that has retried is known, and is not deferred again while it keeps
/// sending.
/// </summary>
internal sealed class Greylist(
    Reloadable<GreylistOptions> options, GreylistStore store, PolicyMetrics metrics, TimeProvider time,
    ILogger<Greylist> log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    /// <summary>The entries that this node may add before it counts them again.</summary>
    private long _room;

    private long _nextCount;
    private Task _counting = Task.CompletedTask;

    public bool IsOn => Options.IsOn;

    private GreylistOptions Options => options.Value;

    /// <summary>The job also runs while greylisting is off, for the entries that are left from before.</summary>
    public Job CreateJob() => new(
        "greylist-expiry", JobScope.Cluster, Interval,
        async (_, stop) => JobStep.MoreIf(await store.TrimAsync(time.GetUtcNow(), stop)))
    {
        FirstDelay = IsOn ? TimeSpan.Zero : Interval,
        CanWait = true,
    };

    /// <param name="passesSpf">Is called only for a client and an attempt that are both unknown.</param>
    /// <returns>How long the client must still wait, or null if the recipient is accepted.</returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<TimeSpan?> CheckAsync(
        IPAddress client, string helo, string sender, string recipient, Func<ValueTask<bool>> passesSpf)
    {
        if (!IsOn || Options.ExemptNetworks.Any(network => network.Contains(client)))
        {
            return null;
        }

        // Large senders retry from another address of their network. One IPv6 host has a whole /64.
        var isV4 = client.AddressFamily == AddressFamily.InterNetwork;
        var address = client.GetAddressBytes();
        var hostOctets = isV4 ? 4 : 8; // The address, or its /64.
        var networkOctets = isV4 ? 3 : 6; // Its /24 or /48.
        var known = Hash(address.AsSpan(0, hostOctets), "");
        var to = recipient.ToLowerInvariant();
        var triplet = Hash(address.AsSpan(0, networkOctets), $"{RetriedSender.StablePartOf(sender)}\n{to}");
        var now = time.GetUtcNow();
        var entries = await store.FindAsync([known, triplet], now, CancellationToken.None);
        if (entries.FirstOrDefault(entry => entry.Id == known) is { } host)
        {
            // Extending the entry only now and then saves a write for almost every message.
            if (host.Expires - now < Options.KeepKnownFor * 0.9)
            {
                await store.SaveAsync([known], now, now + Options.KeepKnownFor, CancellationToken.None);
            }

            return Result("known", wait: null);
        }

        if (entries.IsEmpty && await passesSpf())
        {
            triplet = Hash([], $"{RetriedSender.StablePartOf(sender, helo)}\n{to}");
            entries = await store.FindAsync([triplet], now, CancellationToken.None);
        }

        if (entries is not [var attempt])
        {
            if (!await TryTakeRoomAsync(now))
            {
                return Result("full", wait: null);
            }

            await store.SaveAsync([triplet], now, now + Options.RetryWindow, CancellationToken.None);
            return Result("new", Options.Delay);
        }

        if (attempt.FirstSeen + Options.Delay > now)
        {
            return Result("early", attempt.FirstSeen + Options.Delay - now);
        }

        var hasRoomForClient = await TryTakeRoomAsync(now);
        await store.SaveAsync(
            hasRoomForClient ? [known, triplet] : [triplet], now, now + Options.KeepKnownFor, CancellationToken.None);
        return Result("retried", wait: null);
    }

    private static long Hash(ReadOnlySpan<byte> network, string text) => BinaryPrimitives.ReadInt64BigEndian(
        SHA256.HashData([(byte)network.Length, .. network, .. Encoding.UTF8.GetBytes(text)]));

    private TimeSpan? Result(string name, TimeSpan? wait)
    {
        metrics.Greylisted(name);
        return wait;
    }

    /// <summary>
    /// The counter is read at most once a minute. Clients wait for that only if there is no room without it.
    /// A cluster can exceed the limit by what its other nodes add in that time.
    /// </summary>
    private async ValueTask<bool> TryTakeRoomAsync(DateTimeOffset now)
    {
        lock (_gate)
        {
            if (now.UtcTicks >= Volatile.Read(ref _nextCount) && _counting.IsCompleted)
            {
                _nextCount = (now + Interval).UtcTicks;
                _counting = CountAsync();
            }
        }

        if (Volatile.Read(ref _room) <= 0)
        {
            await _counting;
        }

        return Interlocked.Decrement(ref _room) >= 0;
    }

    private async Task CountAsync()
    {
        try
        {
            var room = Options.EntriesMax - await store.CountAsync(CancellationToken.None);
            Volatile.Write(ref _room, room);
            if (room <= 0)
            {
                PolicyLog.GreylistFull(log, Options.EntriesMax);
            }
        }
        catch (StoreUnavailableException)
        {
            // The store logs its outage. The next new entry tries again.
            Volatile.Write(ref _nextCount, 0);
        }
    }
}
