using MailCluster.Actors.Storage;

namespace MailCluster.Storage;

/// <summary>
/// Allocates ids of one kind from blocks that are reserved durably before use. After a crash the rest of a block is
/// skipped, so no id is issued twice. The next block is requested when half of the current one is used, so allocation
/// never waits.
/// </summary>
/// <param name="first">The first id of a block that is already reserved.</param>
internal sealed class IdBlocks(string kind, long first)
{
    public const string Bodies = "body";

    public const string Spool = "spool";

    /// <summary>Ids per block, enough for minutes at peak load. SQLite's 47 bits hold 134 million blocks.</summary>
    public const long Size = 1 << 20;

    /// <summary>Reserves $1 ids of kind $2 and returns the first. Works on both engines.</summary>
    public const string Take = "UPDATE id_block SET next = next + $1 WHERE kind = $2 RETURNING next - $1";

    private readonly Lock _gate = new();
    private long _next = first;
    private long _end = first + Size;
    private long _following;
    private bool _asked;

    public string Kind => kind;

    /// <param name="mustAsk">
    /// True if the caller must reserve another block and then call <see cref="Answered"/>.
    /// </param>
    /// <exception cref="StoreUnavailableException">The ids ran out because no new block could be reserved.</exception>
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

    /// <param name="following">
    /// The first id of the new block, or 0 if that failed. The next allocation then retries.
    /// </param>
    public void Answered(long following)
    {
        lock (_gate)
        {
            _following = following;
            _asked = false;
        }
    }
}
