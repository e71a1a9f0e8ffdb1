namespace MailCluster.Frontend.Edge.Timers;

/// <summary>The owner of an entry in the timer wheel.</summary>
internal interface ITimed
{
    /// <summary>
    /// Called when a requested deadline has passed, even if it was postponed since. Handles whatever is due and returns
    /// the next deadline in the wheel's milliseconds, or <see cref="TimerWheel.Never"/>.
    /// </summary>
    long Due(long now);
}

/// <summary>
/// A hashed timer wheel with one entry per connection. The cost of a tick depends only on the entries that come due.
/// Postponing a deadline does not move the entry: when the old deadline passes, the owner returns the new one. The
/// caller passes the time.
/// </summary>
internal sealed class TimerWheel
{
    public const long Never = long.MaxValue;

    private const int SlotCount = 1024;

    private readonly Lock _gate = new();
    private readonly Place?[] _slots = new Place?[SlotCount];
    private readonly List<Place> _due = [];
    private readonly long _tick;
    private long _turned;

    /// <param name="resolution">How late a timer may fire. It never fires early.</param>
    public TimerWheel(TimeSpan resolution) => _tick = (long)resolution.TotalMilliseconds;

    /// <summary>The number of entries.</summary>
    public int Count { get; private set; }

    /// <param name="due">The time of the first call to the owner.</param>
    public Place Add(ITimed owner, long due)
    {
        var place = new Place(this, owner);
        lock (_gate)
        {
            Count++;
            Link(place, due);
        }

        return place;
    }

    /// <summary>Calls the owners whose deadlines have passed, on this thread. Calls must not overlap.</summary>
    public void Turn(long now)
    {
        lock (_gate)
        {
            var to = now / _tick;
            // After a pause longer than one revolution, visit each slot only once.
            for (var tick = Math.Max(_turned, to - SlotCount + 1); tick <= to; tick++)
            {
                Collect(ref _slots[tick % SlotCount], now);
            }

            _turned = to;
        }

        foreach (var place in _due)
        {
            // Call outside the lock, because the owner may remove its entry.
            var next = place.Owner.Due(now);
            lock (_gate)
            {
                if (!place.IsOff && !place.IsLinked)
                {
                    Link(place, Math.Min(next, place.Wanted));
                }
            }
        }

        lock (_gate)
        {
            _due.Clear();
        }
    }

    /// <summary>Returns a snapshot of all owners.</summary>
    public ITimed[] Owners()
    {
        lock (_gate)
        {
            var owners = new List<ITimed>(Count);
            foreach (var first in _slots)
            {
                for (var place = first; place is not null; place = place.Next)
                {
                    owners.Add(place.Owner);
                }
            }

            // Include the owners that are being called right now, which are not in any slot.
            owners.AddRange(_due.Where(place => !place.IsLinked && !place.IsOff).Select(place => place.Owner));
            return [.. owners];
        }
    }

    private void Collect(ref Place? slot, long now)
    {
        for (var place = slot; place is not null;)
        {
            var next = place.Next;
            if (place.Due <= now)
            {
                Unlink(place);
                place.Due = place.Wanted = Never;
                _due.Add(place);
            }

            place = next;
        }
    }

    private void Link(Place place, long due)
    {
        place.Due = due;
        // Use the first slot at or after the deadline, but never the slot that was just processed.
        var tick = due == Never ? _turned : Math.Max((due + _tick - 1) / _tick, _turned + 1);
        ref var slot = ref _slots[tick % SlotCount];
        place.Slot = (int)(tick % SlotCount);
        place.Previous = null;
        place.Next = slot;
        if (slot is not null)
        {
            slot.Previous = place;
        }

        slot = place;
    }

    private void Unlink(Place place)
    {
        if (place.Previous is null)
        {
            _slots[place.Slot] = place.Next;
        }
        else
        {
            place.Previous.Next = place.Next;
        }

        if (place.Next is not null)
        {
            place.Next.Previous = place.Previous;
        }

        place.Previous = place.Next = null;
        place.Slot = -1;
    }

    /// <summary>One owner's entry. Its methods may be called on any thread.</summary>
    internal sealed class Place(TimerWheel wheel, ITimed owner)
    {
        private long _due;

        public ITimed Owner => owner;

        public Place? Previous { get; set; }

        public Place? Next { get; set; }

        public int Slot { get; set; } = -1;

        public bool IsLinked => Slot >= 0;

        public bool IsOff { get; private set; }

        public long Due
        {
            get => Volatile.Read(ref _due);
            set => Volatile.Write(ref _due, value);
        }

        /// <summary>A deadline that was requested while the owner was being called.</summary>
        public long Wanted { get; set; } = Never;

        /// <summary>Moves the deadline forward to this time, unless it is already earlier.</summary>
        public void NoLaterThan(long due)
        {
            if (Due <= due)
            {
                return;
            }

            lock (wheel._gate)
            {
                if (IsOff)
                {
                    return;
                }

                if (!IsLinked)
                {
                    Wanted = Math.Min(Wanted, due);
                }
                else if (due < Due)
                {
                    wheel.Unlink(this);
                    wheel.Link(this, due);
                }
            }
        }

        /// <summary>Removes the entry. A call to the owner that has already begun still completes.</summary>
        public void Remove()
        {
            lock (wheel._gate)
            {
                if (IsOff)
                {
                    return;
                }

                IsOff = true;
                wheel.Count--;
                if (IsLinked)
                {
                    wheel.Unlink(this);
                }
            }
        }
    }
}
