namespace MailCluster.LoadTest.Clients;

/// <summary>
/// Records what the server has reported about one mailbox to all sessions of a run. A message's flags at a given MODSEQ
/// must be the same in every session (RFC 7162 §3.1), and an expunged UID must not reappear (RFC 3501 §2.3.1.1).
/// </summary>
internal sealed class ImapMailbox
{
    /// <summary>A session opened this many nanoseconds after an expunge must no longer see the message.</summary>
    private const long Spread = 2_000_000_000;

    private readonly Dictionary<uint, (ulong ModSeq, string Flags)> _flags = [];
    private readonly Dictionary<uint, long> _removed = [];

    /// <summary>0 until a session has selected the mailbox.</summary>
    public uint UidValidity { get; set; }

    public void Remove(uint uid, long now) => _removed.TryAdd(uid, now);

    /// <param name="since">When the session that sees the message selected the mailbox.</param>
    public bool IsGone(uint uid, long since) => _removed.TryGetValue(uid, out var when) && when + Spread < since;

    /// <summary>Records the flags. Returns any different flags reported earlier for the same MODSEQ, or null.</summary>
    public string? RecordFlags(uint uid, ulong modSeq, string flags)
    {
        if (_flags.TryGetValue(uid, out var known) && known.ModSeq >= modSeq)
        {
            return known.ModSeq == modSeq && known.Flags != flags ? known.Flags : null;
        }

        _flags[uid] = (modSeq, flags);
        return null;
    }
}
