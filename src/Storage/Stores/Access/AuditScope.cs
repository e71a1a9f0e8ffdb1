using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Access;

/// <summary>
/// An audit entry that waits for its change. Until the scope is disposed, the first transaction that the same async
/// flow starts and that changes a row also inserts the entry. So the entry commits with the change, and a change that
/// is refused leaves no entry (decision 48).
/// </summary>
internal sealed class AuditScope : AuditEntry, IDisposable
{
    private static readonly AsyncLocal<AuditScope?> s_current = new();

    private readonly AuditScope? _outer = s_current.Value;
    private readonly List<AuditEntry> _entries;
    private volatile bool _isOver;

    public AuditScope(AuditActor actor, string action, TenantId? tenant, string target, AccountId? account)
        : base(actor, action, tenant, target, account)
    {
        _entries = [this];
        s_current.Value = this;
    }

    /// <summary>True if the next change of the calling async flow is audited.</summary>
    public static bool IsPending => s_current.Value is { _isOver: false };

    /// <summary>Starts a scope that writes only the entries which the transaction adds.</summary>
    public static AuditScope Empty(AuditActor actor)
    {
        var scope = new AuditScope(actor, "", null, "", null);
        scope._entries.Clear();
        return scope;
    }

    /// <summary>Makes a transaction write the pending entries. Without a scope, it is returned unchanged.</summary>
    public static Func<ISqlSession, ValueTask<T>> Join<T>(Func<ISqlSession, ValueTask<T>> write, TimeProvider time) =>
        s_current.Value is { _isOver: false } scope ? session => scope.RunAsync(session, write, time) : write;

    /// <inheritdoc/>
    public override AuditScope Set(string field, object? old, object? now)
    {
        base.Set(field, old, now);
        return this;
    }

    /// <summary>Adds another entry to the same commit. It may be called inside the transaction.</summary>
    public AuditEntry Add(string action, TenantId? tenant, string target, AccountId? account = null)
    {
        _entries.Add(new AuditEntry(Actor, action, tenant, target, account));
        return _entries[^1];
    }

    /// <summary>Inserts the entries, if that has not happened yet.</summary>
    public async ValueTask<bool> WriteAsync(ISqlSession session, DateTimeOffset now)
    {
        if (_isOver)
        {
            return false;
        }

        _isOver = true;
        foreach (var same in _entries.SelectMany(entry => AuditSql.StatementsOf(entry, now))
            .GroupBy(static statement => statement.Sql, static statement => (object?[])statement.Values))
        {
            _ = await session.RunEachAsync(same.Key, same).ConfigureAwait(false);
        }

        return true;
    }

    public void Dispose()
    {
        _isOver = true;
        s_current.Value = _outer;
    }

    private async ValueTask<T> RunAsync<T>(
        ISqlSession session, Func<ISqlSession, ValueTask<T>> write, TimeProvider time)
    {
        var watched = new WatchedSession(session);
        var result = await write(watched).ConfigureAwait(false);
        if (watched.HasChanged)
        {
            _ = await WriteAsync(session, time.GetUtcNow()).ConfigureAwait(false);
        }

        return result;
    }

    private sealed class WatchedSession(ISqlSession session) : ISqlSession
    {
        public SecretProtector Secrets => session.Secrets;

        public bool HasChanged { get; private set; }

        public async ValueTask<int> RunAsync(string sql, params object?[] values)
        {
            var rows = await session.RunAsync(sql, values).ConfigureAwait(false);
            HasChanged |= rows > 0 && IsChange(sql);
            return rows;
        }

        public async ValueTask<List<int>> RunEachAsync(string sql, IEnumerable<object?[]> rows)
        {
            var changed = await session.RunEachAsync(sql, rows).ConfigureAwait(false);
            HasChanged |= changed.Exists(static count => count > 0);
            return changed;
        }

        public async ValueTask<ImmutableArray<T>> ListAsync<T>(
            string sql, Func<ISqlRow, T> read, params object?[] values)
        {
            var rows = await session.ListAsync(sql, read, values).ConfigureAwait(false);
            HasChanged |= !rows.IsEmpty && IsChange(sql);
            return rows;
        }

        public ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "")
        {
            HasChanged |= columns[0].Values.Length > 0;
            return session.InsertAsync(table, columns, onConflict);
        }

        private static bool IsChange(string sql) => !sql.StartsWith("SELECT", StringComparison.Ordinal);
    }
}
