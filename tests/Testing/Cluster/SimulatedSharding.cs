using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// Simulates Akka.Cluster.Sharding in virtual time: a coordinator spreads shard groups over the members. With errors
/// enabled it behaves worse than Akka guarantees. It assigns a group to two nodes at once, late or not at all, and
/// treats live nodes as dead.
/// </summary>
internal sealed class SimulatedSharding : IDisposable
{
    private static readonly TimeSpan s_turn = TimeSpan.FromMilliseconds(10);

    private readonly SimulatedClusterDatabase _database;
    private readonly Random _random;
    private readonly Place[] _places;
    private readonly List<SimulatedRegion> _members = [];
    private readonly ITimer _turns;
    private TimeSpan _coordinatorFrom;

    public SimulatedSharding(SimulatedClusterDatabase database, int seed = 1)
    {
        _database = database;
        _random = new Random(seed);
        _places = [.. Enumerable.Range(0, database.ShardCount / ShardGroup.Size).Select(n => new Place(new(n)))];
        _turns = database.Scheduler.Time.CreateTimer(_ => Turn(), null, s_turn, s_turn);
    }

    /// <summary>The fraction of rounds (0 to 1) in which the coordinator makes a wrong decision.</summary>
    public double Errors { get; set; }

    /// <summary>Whether errors include treating live nodes as dead, which forces them to rejoin.</summary>
    public bool EndsMembers { get; set; }

    /// <summary>The longest time until a moving group is released, and again until it is taken.</summary>
    public TimeSpan HandOffTime { get; set; }

    /// <summary>How long a member takes to leave. If it is the oldest, there is no coordinator meanwhile.</summary>
    public TimeSpan LeaveTime { get; set; }

    /// <summary>The number of members that began to leave while a group had no owner, or a draining one.</summary>
    public int EarlyLeaves { get; private set; }

    /// <summary>The number of members that were removed because the table marked them as down.</summary>
    public int Downed { get; private set; }

    public bool HasMembers => _members.Count > 0;

    private TimeSpan Now => _database.Scheduler.Time.Now;

    public IClusterSystem Start(MemberDependencies dependencies, NodeLease lease, ShardOwners owners) =>
        new SimulatedRegion(this, dependencies, lease, owners);

    public void Dispose() => _turns.Dispose();

    internal void Add(SimulatedRegion member) => _members.Add(member);

    internal void BeginLeave(SimulatedRegion member)
    {
        EarlyLeaves += _places.Any(static place => place.At is not { IsDraining: false }) ? 1 : 0;
        _coordinatorFrom = _members.IndexOf(member) == 0 ? Now + LeaveTime : _coordinatorFrom;
    }

    internal void Remove(SimulatedRegion member)
    {
        _members.Remove(member);
        foreach (var place in _places.Where(place => place.At == member))
        {
            place.At = null;
            place.IsMoving = false;
        }
    }

    /// <summary>Returns a random latency for one message.</summary>
    internal TimeSpan DrawWay() => Draw(TimeSpan.FromMilliseconds(2));

    private void Turn()
    {
        // Like lease-based downing, remove every member that the table marks as down.
        foreach (var dead in _members.FindAll(member => !_database.IsCurrent(member.Self)))
        {
            Downed++;
            dead.BeEnded();
            Remove(dead);
        }

        if (Now < _coordinatorFrom || (Errors == 0 && IsSettled()))
        {
            return;
        }

        Place[] free = [.. _places.Where(place => place is { At: null, IsMoving: false } && place.NotBefore <= Now)];
        foreach (var place in free)
        {
            if (Emptiest() is { } least)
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

    /// <summary>
    /// Whether a round can be skipped, as most can: groups are spread evenly and every member knows its assignment.
    /// </summary>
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

    /// <summary>
    /// Brings a member's groups in line with the plan. Messages can be reordered or sent to a member that has left.
    /// </summary>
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

    /// <summary>
    /// Moves all groups off draining members. Otherwise moves one group off the member that has the most.
    /// </summary>
    private void Balance()
    {
        Place[] leaving = [.. _places.Where(static place => place.At is { IsDraining: true })];
        foreach (var place in leaving)
        {
            Move(place);
        }

        if (leaving.Length == 0 && Emptiest() is { } least
            && _places.Where(static place => place.At is not null).GroupBy(static place => place.At)
                .MaxBy(static group => group.Count()) is { } most
            && most.Count() > _places.Count(place => place.At == least) + 1)
        {
            Move(most.First());
        }
    }

    /// <summary>Moves a group. The next owner is notified after the current owner has released it.</summary>
    private void Move(Place place)
    {
        if (Emptiest() is null || place.At is not { } from)
        {
            return;
        }

        place.IsMoving = true;
        from.Stop(place.Group, () =>
        {
            if (place.At == from && place.IsMoving)
            {
                place.At = null;
                place.NotBefore = Now + DrawHandOff();
                place.IsMoving = false;
            }
        }, DrawHandOff());
    }

    private void Err()
    {
        var place = _places[_random.Next(_places.Length)];
        var other = _members[_random.Next(_members.Count)];
        switch (_random.Next(EndsMembers ? 40 : 30))
        {
            case < 15:
                // Assign the group to a second node without telling the current owner.
                place.At = other;
                place.IsMoving = false;
                other.Start(place.Group);
                break;
            case < 30:
                // Leave the group unassigned for a while.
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

    private SimulatedRegion? Emptiest() => _members.Where(static member => !member.IsDraining)
        .MinBy(member => _places.Count(place => place.At == member));

    private TimeSpan DrawHandOff() => HandOffTime > TimeSpan.Zero ? Draw(HandOffTime) : TimeSpan.Zero;

    private TimeSpan Draw(TimeSpan upTo) => TimeSpan.FromTicks(_random.NextInt64(upTo.Ticks + 1));

    private sealed class Place(ShardGroup group)
    {
        public ShardGroup Group => group;

        /// <summary>The member that the coordinator has assigned the group to.</summary>
        public SimulatedRegion? At { get; set; }

        /// <summary>Whether the owner has been asked to release the group.</summary>
        public bool IsMoving { get; set; }

        public TimeSpan NotBefore { get; set; }
    }
}
