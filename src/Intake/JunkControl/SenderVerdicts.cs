using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Signing;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Intake.JunkControl;

/// <summary>
/// Finds the users' own verdicts on a proved sender. A verdict counts on all nodes from the commit of the user's move,
/// because lessons that the training job has not reached yet are read here. The exception is a packed message, which
/// counts once the job has read it.
/// </summary>
internal sealed class SenderVerdicts(
    SenderVerdictStore store, ProfileReader profiles, IBodyStore bodies, TimeProvider time)
{
    /// <summary>A delivery must not depend on the object store, which holds the rest of a large message.</summary>
    private const int HeaderOctetsMax = ISealedBodies.InlineOctets;

    private static readonly TimeSpan UnreadAgeMax = TimeSpan.FromHours(1);

    private readonly BoundedCache<BodyId, JunkSender> _senders = new(2000, UnreadAgeMax, time);

    /// <returns>For each user who has a verdict, whether it is junk.</returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<Dictionary<MailboxId, bool>> FindAsync(
        IEnumerable<MailboxId> users, JunkSender sender, CancellationToken cancellationToken)
    {
        Dictionary<MailboxId, bool> verdicts = [];
        if (!sender.IsProved)
        {
            return verdicts;
        }

        var found = await store.ListAsync(
            [.. users.Select(static user => user.Value)], sender.Address, time.GetUtcNow() - UnreadAgeMax,
            cancellationToken);
        var packed = await FindPackedAsync(found, cancellationToken);
        foreach (var one in found.OrderBy(static one => one.At))
        {
            if (one.Unread is var (body, octets)
                && (packed.Contains(body) || await ReadAsync(body, octets, cancellationToken) != sender))
            {
                continue;
            }

            if (one.Kind != LessonKind.Retraction)
            {
                verdicts[one.User] = one.Kind == LessonKind.Junk;
            }
            else if (verdicts.GetValueOrDefault(one.User))
            {
                verdicts.Remove(one.User);
            }
        }

        return verdicts;
    }

    /// <summary>Returns the unread lessons whose sender only the object store could tell.</summary>
    private ValueTask<HashSet<BodyId>> FindPackedAsync(IEnumerable<SenderVerdict> found, CancellationToken stop)
    {
        List<BodyId> unknown = [];
        foreach (var one in found)
        {
            if (one.Unread is var (body, _) && !_senders.TryGet(body, out _))
            {
                unknown.Add(body);
            }
        }

        return bodies.FindPackedAsync(unknown, stop);
    }

    private async ValueTask<JunkSender> ReadAsync(BodyId body, long octets, CancellationToken cancellationToken)
    {
        if (!_senders.TryGet(body, out var sender)
            && await profiles.LoadAsync(body, Math.Min(octets, HeaderOctetsMax), cancellationToken) is { } head)
        {
            var checks = profiles.ChecksOf(head);
            sender = await ProfileReader.SenderOfAsync(new HeldOctets(head), checks, cancellationToken);
            _senders.Set(body, sender);
        }

        return sender;
    }
}
