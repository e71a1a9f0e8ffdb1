using System.Collections.Immutable;

namespace MailCluster.Storage.Stores;

internal enum SqlType
{
    Number,
    Text,
    Octets,
}

/// <summary>
/// Builds a SELECT list. Each method adds one column, given as an SQL expression, and returns the function that reads
/// it from a row.
/// </summary>
internal sealed class SqlFields
{
    private readonly List<(string Sql, SqlType Type)> _fields = [];
    private bool _isComplete;

    public Func<ISqlRow, long> Number(string sql)
    {
        var column = Add(sql, SqlType.Number);
        return row => row.Number(column);
    }

    public Func<ISqlRow, long?> NumberOrNull(string sql)
    {
        var column = Add(sql, SqlType.Number);
        return row => row.NumberOrNull(column);
    }

    /// <summary>Adds a number for which 0 and NULL mean false. Cast a boolean to an integer.</summary>
    public Func<ISqlRow, bool> Flag(string sql)
    {
        var column = Add(sql, SqlType.Number);
        return row => row.NumberOrNull(column) is not (null or 0);
    }

    /// <summary>Adds a Unix time in milliseconds.</summary>
    public Func<ISqlRow, DateTimeOffset> Time(string sql)
    {
        var column = Add(sql, SqlType.Number);
        return row => row.Time(column);
    }

    /// <inheritdoc cref="Time"/>
    public Func<ISqlRow, DateTimeOffset?> TimeOrNull(string sql)
    {
        var column = Add(sql, SqlType.Number);
        return row => row.TimeOrNull(column);
    }

    public Func<ISqlRow, string> Text(string sql)
    {
        var column = Add(sql, SqlType.Text);
        return row => row.Text(column);
    }

    public Func<ISqlRow, string?> TextOrNull(string sql)
    {
        var column = Add(sql, SqlType.Text);
        return row => row.TextOrNull(column);
    }

    public Func<ISqlRow, byte[]> Octets(string sql)
    {
        var column = Add(sql, SqlType.Octets);
        return row => row.Octets(column);
    }

    public Func<ISqlRow, byte[]?> OctetsOrNull(string sql)
    {
        var column = Add(sql, SqlType.Octets);
        return row => row.IsNull(column) ? null : row.Octets(column);
    }

    /// <summary>Returns the SELECT list and its types. No field can be added afterwards.</summary>
    public (string Sql, ImmutableArray<SqlType> Types) Complete()
    {
        _isComplete = true;
        var list = string.Join(", ", _fields.Select(static one => one.Sql));
        return (list, [.. _fields.Select(static one => one.Type)]);
    }

    private int Add(string sql, SqlType type)
    {
        if (_isComplete)
        {
            throw new InvalidOperationException($"The field {sql} is declared after its query was built.");
        }

        _fields.Add((sql, type));
        return _fields.Count - 1;
    }
}
