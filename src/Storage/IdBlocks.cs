using MailCluster.Actors.Storage;

namespace MailCluster.Storage;

/// <summary>
/// Ids of one kind from blocks that are durably taken before the first of them is given: after a crash the rest of a
/// block is lost, never given twice. The next block is asked for at half of the present one, so giving never waits.
/// </summary>
/// <param name="first">First id of a block that is taken already.</param>
internal sealed class IdBlocks(string kind, long first)
{
    public const string Bodies = "body";

    public const string Spool = "spool";

    /// <summary>Ids in a block: minutes of the fastest load. SQLite's 47 bits hold 134 million blocks.</summary>
    public const long Size = 1 << 20;

    /// <summary>Takes $1 ids of kind $2 and returns the first, in both engines.</summary>
    public const string Take = "UPDATE id_block SET next = next + $1 WHERE kind = $2 RETURNING next - $1";

    private readonly Lock _gate = new();
    private long _next = first;
    private long _end = first + Size;
    private long _following;
    private bool _asked;

    public string Kind => kind;

    /// <param name="mustAsk">The caller has to ask the store for a block, then call <see cref="Answered"/>.</param>
    /// <exception cref="StoreUnavailableException">No block could be had for half a million ids.</exception>
    public long Next(out bool mustAsk)
    {
        lock (_gate)
        {
            if (_next == _end)
            {
                if (_following == 0)
                {
                    throw new StoreUnavailableException($"No {kind} ids are left: the store could not reserve more.");
                }

                _next = _following;
                _end = _following + Size;
                _following = 0;
            }

            var id = _next++;
            mustAsk = !_asked && _following == 0 && _end - _next < Size / 2;
            _asked |= mustAsk;
            return id;
        }
    }

    /// <param name="following">First id of the new block; 0: none was taken, and the next id asks again.</param>
    public void Answered(long following)
    {
        lock (_gate)
        {
            _following = following;
            _asked = false;
        }
    }
}
