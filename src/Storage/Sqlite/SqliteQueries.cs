using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Sqlite;

/// <summary>Everything is done when a method returns: the thread is the store's own.</summary>
internal sealed class SqliteQueries(Database database) : ISqlSession
{
    public ValueTask<int> RunAsync(string sql, params object[] values)
    {
        Prepare(sql, values).Run();
        return ValueTask.FromResult((int)database.Changes);
    }

    public ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object[] values)
    {
        var statement = Prepare(sql, values);
        var row = new SqliteRow(statement);
        var all = ImmutableArray.CreateBuilder<T>();
        while (statement.Step())
        {
            all.Add(read(row));
        }

        statement.Reset();
        return ValueTask.FromResult(all.ToImmutable());
    }

    private Statement Prepare(string sql, object[] values)
    {
        var statement = database.GetShared(sql);
        for (var i = 0; i < values.Length; i++)
        {
            switch (values[i])
            {
                case string text:
                    statement.Bind(i + 1, text);
                    break;
                case byte[] octets:
                    statement.Bind(i + 1, octets.AsSpan());
                    break;
                case var number:
                    statement.Bind(i + 1, (long)number);
                    break;
            }
        }

        return statement;
    }
}

/// <summary>The row at which the statement stands.</summary>
internal sealed class SqliteRow(Statement statement) : ISqlRow
{
    public bool IsNull(int column) => statement.IsNull(column);

    public long Number(int column) => statement.Long(column);

    public string Text(int column) => statement.Text(column);

    public byte[] Octets(int column) => statement.Blob(column).ToArray();
}

/// <param name="changed">After a change of the directory.</param>
internal sealed class SqliteSqlEngine(Readers readers, CommitLane lane, Action changed) : ISqlEngine
{
    public ValueTask<T> ReadAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken) =>
        new(readers.Ask(
            database => database.ReadTogether(() => Completed(read(new SqliteQueries(database)))), cancellationToken));

    public Task<T> WriteAsync<T>(Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var work = new WriterWork<T>(
            database => Completed(write(new SqliteQueries(database))), touchesMailboxes: false);
        if (!lane.TryEnqueue(work))
        {
            work.Failed(new StoreUnavailableException("The commit lane is full."));
        }

        return work.Completion;
    }

    public async Task<DirectoryChange> ChangeAsync(
        Func<ISqlSession, ValueTask<DirectoryChange>> change, CancellationToken cancellationToken)
    {
        var done = await WriteAsync(change, cancellationToken).ConfigureAwait(false);
        if (done == DirectoryChange.Done)
        {
            changed();
        }

        return done;
    }

    /// <summary>What was asked of <see cref="SqliteQueries"/> is done, or has failed, when the task is there.</summary>
    public static T Completed<T>(ValueTask<T> task)
    {
        if (!task.IsCompletedSuccessfully)
        {
            var failure = task.AsTask().Exception?.InnerException;
            ExceptionDispatchInfo.Throw(
                failure ?? new InvalidOperationException("A statement of SQLite is never waited for."));
        }

        return task.IsCompletedSuccessfully ? task.Result : default!;
    }
}
