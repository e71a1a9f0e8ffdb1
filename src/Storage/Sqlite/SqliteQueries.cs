using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Storage.Sqlite;

/// <summary>Runs shared SQL on SQLite. Every method completes synchronously, on one of the store's threads.</summary>
internal sealed partial class SqliteQueries(Database database) : ISqlSession
{
    /// <summary>
    /// A statement that fires triggers first copies each page that it changes to a statement journal. Rows that are
    /// inserted together share most of those copies.
    /// </summary>
    private const int RowsPerInsert = 50;

    public SecretProtector Secrets { get; init; } = SecretProtector.None;

    public ValueTask<int> RunAsync(string sql, params object?[] values)
    {
        Prepare(sql, values).Run();
        return ValueTask.FromResult((int)database.Changes);
    }

    public ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object?[] values)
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

    public ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "")
    {
        var count = columns[0].Values.Length;
        var grouped = count - (count % RowsPerInsert);
        Insert(0, grouped, RowsPerInsert);
        Insert(grouped, count, 1);
        return ValueTask.CompletedTask;

        void Insert(int row, int end, int rowsAtOnce)
        {
            if (row == end)
            {
                return;
            }

            var marks = $"({string.Join(", ", Enumerable.Repeat("?", columns.Length))})";
            var statement = database.Get(
                $"INSERT INTO {table} ({string.Join(", ", columns.Select(static column => column.Name))}) "
                + $"VALUES {string.Join(", ", Enumerable.Repeat(marks, rowsAtOnce))} {onConflict}");
            for (; row < end; row += rowsAtOnce)
            {
                for (var index = 0; index < rowsAtOnce * columns.Length; index++)
                {
                    var (offset, column) = Math.DivRem(index, columns.Length);
                    Bind(statement, index + 1, columns[column].Values.GetValue(row + offset));
                }

                statement.Run();
            }
        }
    }

    /// <summary>Rewrites a statement of <see cref="ISqlSession"/> for SQLite, where $1 would be a name.</summary>
    public static string Translate(string sql) => ParameterMark().Replace(
        AnyOfArray().Replace(sql, "IN (SELECT value FROM json_each($1))")
            .Replace("AS (SELECT unnest(", "AS (SELECT value FROM json_each(", StringComparison.Ordinal)
            .Replace(" SKIP LOCKED", "", StringComparison.Ordinal)
            .Replace(" NOWAIT", "", StringComparison.Ordinal)
            .Replace(" FOR KEY SHARE", "", StringComparison.Ordinal)
            .Replace(" FOR NO KEY UPDATE", "", StringComparison.Ordinal)
            .Replace(" FOR UPDATE", "", StringComparison.Ordinal),
        "?");

    [GeneratedRegex(@"\$(?=\d)")]
    private static partial Regex ParameterMark();

    [GeneratedRegex(@"= ANY \((?:SELECT unnest\((?<1>\$\d+)\)|(?<1>\$\d+))\)")]
    private static partial Regex AnyOfArray();

    private static void Bind(Statement statement, int parameter, object? value)
    {
        switch (value)
        {
            case null:
                statement.BindNull(parameter);
                break;
            case string text:
                statement.Bind(parameter, text);
                break;
            case byte[] octets:
                statement.Bind(parameter, octets.AsSpan());
                break;
            case long[] numbers:
                statement.Bind(parameter, JsonSerializer.Serialize(numbers, SqlArrayJson.Default.Int64Array));
                break;
            case string[] texts:
                statement.Bind(parameter, JsonSerializer.Serialize(texts, SqlArrayJson.Default.StringArray));
                break;
            case bool isTrue:
                statement.Bind(parameter, isTrue ? 1L : 0L);
                break;
            default:
                statement.Bind(parameter, value is int number ? number : (long)value);
                break;
        }
    }

    private Statement Prepare(string sql, object?[] values)
    {
        var statement = database.GetShared(sql);
        for (var i = 0; i < values.Length; i++)
        {
            Bind(statement, i + 1, values[i]);
        }

        return statement;
    }
}

[JsonSerializable(typeof(long[]))]
[JsonSerializable(typeof(string[]))]
internal sealed partial class SqlArrayJson : JsonSerializerContext;

/// <summary>The current row of a statement.</summary>
internal sealed class SqliteRow(Statement statement) : ISqlRow
{
    public bool IsNull(int column) => statement.IsNull(column);

    public long Number(int column) => statement.Long(column);

    public string Text(int column) => statement.Text(column);

    public byte[] Octets(int column) => statement.Blob(column).ToArray();
}

internal sealed class SqliteSqlEngine(Readers readers, CommitLane lane, TimeProvider time) : ISqlEngine
{
    public event Action<ImmutableArray<Notice>>? Noticed;

    public required SecretProtector Secrets { get; init; }

    public ValueTask<T> ReadAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken) =>
        new(readers.Ask(
            database => database.ReadTogether(() => Completed(read(Session(database)))), cancellationToken));

    public Task<T> WriteAsync<T>(Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken) =>
        EnqueueAsync(write, touchesMailboxes: false, cancellationToken);

    public async Task<T> ChangeAsync<T>(
        DirectoryScope scope, Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice,
        CancellationToken cancellationToken)
    {
        var (result, notices) = await EnqueueAsync(
            DirectorySession.Wrap(change, notice, []), touchesMailboxes: true, cancellationToken).ConfigureAwait(false);
        if (!notices.IsEmpty)
        {
            Noticed?.Invoke(notices);
        }

        return result;
    }

    /// <summary>
    /// Returns the result of a task from <see cref="SqliteQueries"/>, which is always already complete.
    /// </summary>
    public static T Completed<T>(ValueTask<T> task)
    {
        if (!task.IsCompletedSuccessfully)
        {
            var failure = task.AsTask().Exception?.InnerException;
            ExceptionDispatchInfo.Throw(
                failure ?? new InvalidOperationException("SQLite statements must complete synchronously."));
        }

        return task.IsCompletedSuccessfully ? task.Result : default!;
    }

    /// <summary>Throws if such a task has failed.</summary>
    public static void Complete(ValueTask task)
    {
        _ = Completed(WithResultAsync());

        async ValueTask<bool> WithResultAsync()
        {
            await task.ConfigureAwait(false);
            return true;
        }
    }

    private SqliteQueries Session(Database database) => new(database) { Secrets = Secrets };

    // Once the work is queued, it cannot be cancelled.
    private Task<T> EnqueueAsync<T>(
        Func<ISqlSession, ValueTask<T>> write, bool touchesMailboxes, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        write = AuditScope.Join(write, time);
        var work = new WriterWork<T>(database => Completed(write(Session(database))), touchesMailboxes);
        if (!lane.TryEnqueue(work))
        {
            work.Failed(new StoreUnavailableException("The commit queue is full."));
        }

        return CommandWaits.TimeAsync(WaitKind.Database, new ValueTask<T>(work.Completion)).AsTask();
    }
}
