using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Numbers the notices of change, and remembers the last one of each domain or topic in bounded memory. Names may share
/// a slot, so a change can be reported that did not happen, but none is missed.
/// </summary>
internal sealed class ChangeVersions
{
    private const int Slots = 4093;

    private readonly long[] _last = new long[Slots];
    private long _everything;
    private long _current;

    public long Current => Volatile.Read(ref _current);

    public static int SlotOf(string name) => (ChangeTopic.IsTopic(name) ? name : DomainName.ToAscii(name))
        .Aggregate(0, static (slot, letter) => ((slot * 131) + letter) % Slots);

    public void Add(string name)
    {
        lock (_last)
        {
            Volatile.Write(ref name.Length == 0 ? ref _everything : ref _last[SlotOf(name)], _current + 1);
            Volatile.Write(ref _current, _current + 1);
        }
    }

    public bool HasChanged(int slot, long since) =>
        Volatile.Read(ref _everything) > since || Volatile.Read(ref _last[slot]) > since;
}
