using Akka.Actor;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Tracks the pending requests to one node. A request id combines a slot index with a number that is unique in this
/// process, so a late reply, even over a later link, never matches another request.
/// </summary>
internal sealed class PeerAsks(int most)
{
    private const int PlaceBits = 20;

    private readonly Lock _gate = new();
    private readonly List<(ulong Name, IActorRef? Asker)> _places = [];
    private readonly Stack<int> _free = [];
    private bool _isDown;

    /// <summary>
    /// Adds a request and returns its id, or 0 if the limit is reached. Returns null if the link is down; the caller
    /// must then use a new instance.
    /// </summary>
    /// <param name="number">A number that is unique across all instances.</param>
    public ulong? Add(IActorRef asker, ulong number)
    {
        lock (_gate)
        {
            if (_isDown)
            {
                return null;
            }

            if (!_free.TryPop(out var place))
            {
                if (_places.Count == most)
                {
                    return 0;
                }

                place = _places.Count;
                _places.Add(default);
            }

            var name = (number << PlaceBits) | (uint)place;
            _places[place] = (name, asker);
            return name;
        }
    }

    /// <summary>Removes a request and returns its requester; null if it is no longer pending.</summary>
    public IActorRef? TryTake(ulong name)
    {
        lock (_gate)
        {
            var place = (int)(name & ((1 << PlaceBits) - 1));
            if (name == 0 || place >= _places.Count || _places[place].Name != name)
            {
                return null;
            }

            var asker = _places[place].Asker;
            _places[place] = default;
            _free.Push(place);
            return asker;
        }
    }

    /// <summary>Fails all pending requests because the link is down. They may or may not have been handled.</summary>
    public void Down()
    {
        List<(ulong Name, IActorRef? Asker)> places;
        lock (_gate)
        {
            _isDown = true;
            places = [.. _places];
            _places.Clear();
            _free.Clear();
        }

        foreach (var (_, asker) in places)
        {
            asker?.Refuse(AskFailure.Interrupted);
        }
    }
}
