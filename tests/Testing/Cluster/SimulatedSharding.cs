using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// What Akka.Cluster.Sharding does for the nodes of one run, in virtual time: a coordinator spreads groups of shards
/// over the members. While it errs it is worse than Akka promises: it wants a group at two nodes at once, late or
/// nowhere, and takes living nodes for dead.
/// </summary>
internal sealed class SimulatedSharding : IDisposable
{
    private static readonly TimeSpan s_turn = TimeSpan.FromMilliseconds(10);

    private readonly SimulatedClusterDatabase _database;
    private readonly Random _random;
    private readonly Place[] _places;
    private readonly List<SimulatedRegion> _members = [];
    private readonly ITimer _turns;

    public SimulatedSharding(SimulatedClusterDatabase database, int seed = 1)
    {
        _database = database;
        _random = new Random(seed);
        _places = [.. Enumerable.Range(0, database.ShardCount / ShardGroup.Size).Select(n => new Place(new(n)))];
        _turns = database.Scheduler.Time.CreateTimer(_ => Turn(), null, s_turn, s_turn);
    }

    /// <summary>Part of its turns in which it decides something wrong. 0 to 1.</summary>
    public double Errors { get; set; }

    /// <summary>It also takes living nodes for dead while it errs: they have to join again.</summary>
    public bool EndsMembers { get; set; }

    public bool HasMembers => _members.Count > 0;

    private TimeSpan Now => _database.Scheduler.Time.Now;

    public IClusterSystem Start(MemberParts parts, NodeLease lease, ShardHomes homes) =>
        new SimulatedRegion(this, parts, lease, homes);

    public void Dispose() => _turns.Dispose();

    internal void Add(SimulatedRegion member) => _members.Add(member);

    internal void Remove(SimulatedRegion member)
    {
        _members.Remove(member);
        foreach (var place in _places.Where(place => place.At == member))
        {
            place.At = null;
            place.IsMoving = false;
        }
    }

    /// <summary>What a message takes to get there.</summary>
    internal TimeSpan DrawWay() => Draw(TimeSpan.FromMilliseconds(2));

    private void Turn()
    {
        // As the downing by leases does: whoever is down in the table is taken out.
        foreach (var dead in _members.FindAll(member => !_database.IsCurrent(member.Self)))
        {
            dead.BeEnded();
            Remove(dead);
        }

        if (Errors == 0 && IsSettled())
        {
            return;
        }

        Place[] free = [.. _places.Where(place => place is { At: null, IsMoving: false } && place.NotBefore <= Now)];
        foreach (var place in free)
        {
            if (Least() is { } least)
            {
                place.At = least;
                least.Start(place.Group);
            }
        }

        if (!_places.Any(static place => place.IsMoving))
        {
            Balance();
        }

        if (Errors == 0)
        {
            _members.ForEach(Align);
        }
        else if (_members.Count > 0 && _random.NextDouble() < Errors)
        {
            Err();
        }
    }

    /// <summary>A turn would do nothing, as most do: shares are even, and each member knows its own.</summary>
    private bool IsSettled()
    {
        var (least, most, placed) = (int.MaxValue, 0, 0);
        foreach (var member in _members)
        {
            var share = 0;
            foreach (var place in _places)
            {
                if (member.IsDraining || member.Wants(place.Group) != (place.At == member))
                {
                    return false;
                }

                share += place.At == member ? 1 : 0;
            }

            (least, most, placed) = (Math.Min(least, share), Math.Max(most, share), placed + share);
        }

        return placed == _places.Length && most - least <= 1;
    }

    /// <summary>Messages may come in another order than they were sent, or be meant for who is gone.</summary>
    private void Align(SimulatedRegion member)
    {
        foreach (var place in _places.Where(
            place => !place.IsMoving && member.Wants(place.Group) != (place.At == member)))
        {
            if (place.At == member)
            {
                member.Start(place.Group);
            }
            else
            {
                member.Stop(place.Group, static () => { });
            }
        }
    }

    /// <summary>Who drains gives everything away, else one group goes from who has the most.</summary>
    private void Balance()
    {
        Place[] leaving = [.. _places.Where(static place => place.At is { IsDraining: true })];
        foreach (var place in leaving)
        {
            Move(place);
        }

        if (leaving.Length == 0 && Least() is { } least
            && _places.Where(static place => place.At is not null).GroupBy(static place => place.At)
                .MaxBy(static group => group.Count()) is { } most
            && most.Count() > _places.Count(place => place.At == least) + 1)
        {
            Move(most.First());
        }
    }

    /// <summary>Its next home is told when the present one has given it back.</summary>
    private void Move(Place place)
    {
        if (Least() is null || place.At is not { } from)
        {
            return;
        }

        place.IsMoving = true;
        from.Stop(place.Group, () =>
        {
            if (place.At == from && place.IsMoving)
            {
                place.At = null;
                place.IsMoving = false;
            }
        });
    }

    private void Err()
    {
        var place = _places[_random.Next(_places.Length)];
        var other = _members[_random.Next(_members.Count)];
        switch (_random.Next(EndsMembers ? 40 : 30))
        {
            case < 15:
                // Two nodes are to have it: the one that has it is not told.
                place.At = other;
                other.Start(place.Group);
                break;
            case < 30:
                // For a while nobody is to have it.
                place.At?.Stop(place.Group, static () => { });
                place.At = null;
                place.IsMoving = false;
                place.NotBefore = Now + Draw(TimeSpan.FromSeconds(1));
                break;
            case 30:
                other.BeEnded();
                Remove(other);
                break;
        }
    }

    private SimulatedRegion? Least() => _members.Where(static member => !member.IsDraining)
        .MinBy(member => _places.Count(place => place.At == member));

    private TimeSpan Draw(TimeSpan upTo) => TimeSpan.FromTicks(_random.NextInt64(upTo.Ticks + 1));

    private sealed class Place(ShardGroup group)
    {
        public ShardGroup Group => group;

        /// <summary>Who is to have it, as the coordinator believes.</summary>
        public SimulatedRegion? At { get; set; }

        /// <summary>It is asked to give it back.</summary>
        public bool IsMoving { get; set; }

        public TimeSpan NotBefore { get; set; }
    }
}
