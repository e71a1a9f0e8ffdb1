using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Notices;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores;

/// <summary>The result of a directory change, with all its notices.</summary>
internal readonly record struct NoticedChange<T>(T Outcome, ImmutableArray<Notice> Notices);

/// <summary>The session of a directory change. It collects the notices, and has the ids that were reserved.</summary>
internal sealed class DirectorySession(ISqlSession session, Dictionary<string, (long Next, long End)> ids) : ISqlSession
{
    private readonly HashSet<Notice> _notices = [];

    public SecretProtector Secrets => session.Secrets;

    /// <summary>Null until the change first writes a credential.</summary>
    public CredentialWriter? Credentials { get; set; }

    /// <param name="ids">The reserved ranges by their kind in id_block.</param>
    public static Func<ISqlSession, ValueTask<NoticedChange<T>>> Wrap<T>(
        Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice,
        Dictionary<string, (long Next, long End)> ids) => async inner =>
    {
        var session = new DirectorySession(inner, ids);
        var result = await change(session).ConfigureAwait(false);
        Announce(session, notice(result));
        return new(result, NoticeSet.Reduce(session._notices));
    };

    /// <summary>Adds a notice to the running change. In a dry run, which is a read, it does nothing.</summary>
    public static void Announce(ISqlSession session, ChangeNotice notice)
    {
        if (session is DirectorySession change)
        {
            change._notices.UnionWith(notice.Notices);
        }
    }

    /// <summary>Returns the first of that many reserved ids, or null if too few are left.</summary>
    public long? TakeIds(string kind, long count)
    {
        if (!ids.TryGetValue(kind, out var range) || range.Next + count > range.End)
        {
            return null;
        }

        ids[kind] = (range.Next + count, range.End);
        return range.Next;
    }

    public ValueTask<int> RunAsync(string sql, params object?[] values) => session.RunAsync(sql, values);

    public ValueTask<List<int>> RunEachAsync(string sql, IEnumerable<object?[]> rows) =>
        session.RunEachAsync(sql, rows);

    public ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object?[] values) =>
        session.ListAsync(sql, read, values);

    public ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "") =>
        session.InsertAsync(table, columns, onConflict);
}
