using System.Collections.Immutable;

namespace MailCluster.Storage.Stores;

/// <summary>A query with the types of its columns and the reader of its rows.</summary>
/// <remarks>Keep a frequent query in a static field.</remarks>
internal sealed record SqlQuery<T>(string Sql, ImmutableArray<SqlType> Types, Func<ISqlRow, T> Read)
{
    /// <summary>Returns this query with further clauses at its end.</summary>
    public SqlQuery<T> Append(string clauses) => this with { Sql = $"{Sql} {clauses}" };

    /// <summary>Returns a lookup that can be a part of a <see cref="CombinedLookup"/>.</summary>
    public SqlLookup<T> Lookup(params object?[] values) => new(Sql, Read, values) { Types = Types };
}

/// <summary>Builds queries from their <see cref="SqlFields"/>, and runs them.</summary>
internal static class SqlQuery
{
    /// <param name="from">The statement after the SELECT list.</param>
    /// <param name="declare">Adds the fields, and returns the reader of a row.</param>
    public static SqlQuery<T> Select<T>(string from, Func<SqlFields, Func<ISqlRow, T>> declare) =>
        Of(list => $"SELECT {list} {from}", declare);

    /// <param name="statement">Builds the statement around the SELECT list.</param>
    /// <param name="declare">Adds the fields, and returns the reader of a row.</param>
    public static SqlQuery<T> Of<T>(Func<string, string> statement, Func<SqlFields, Func<ISqlRow, T>> declare)
    {
        var fields = new SqlFields();
        var read = declare(fields);
        var (list, types) = fields.Complete();
        return new(statement(list), types, read);
    }

    /// <param name="sql">A whole statement with one column.</param>
    public static SqlQuery<long> Numbers(string sql) => new(sql, [SqlType.Number], static row => row.Number(0));

    /// <inheritdoc cref="Numbers"/>
    public static SqlQuery<long?> NumbersOrNull(string sql) =>
        new(sql, [SqlType.Number], static row => row.NumberOrNull(0));

    /// <inheritdoc cref="Numbers"/>
    public static SqlQuery<string> Texts(string sql) => new(sql, [SqlType.Text], static row => row.Text(0));

    public static ValueTask<ImmutableArray<T>> ListAsync<T>(
        this ISqlSession session, SqlQuery<T> query, params object?[] values) =>
        session.ListAsync(query.Sql, query.Read, values);

    /// <summary>Returns the first row, or null if there is none.</summary>
    public static ValueTask<T?> FindAsync<T>(this ISqlSession session, SqlQuery<T> query, params object?[] values)
        where T : class => session.FindAsync(query.Sql, query.Read, values);
}
