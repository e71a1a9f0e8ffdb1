using System.Collections.Immutable;

namespace MailCluster.Storage.Secrets;

/// <summary>A <see cref="SqlQuery{T}"/> whose reader needs the key for sealed credentials.</summary>
internal sealed record CredentialQuery<T>(
    string Sql, ImmutableArray<SqlType> Types, Func<ISqlRow, SecretProtector, T> Read)
{
    /// <inheritdoc cref="SqlQuery{T}.Append"/>
    public CredentialQuery<T> Append(string clauses) => this with { Sql = $"{Sql} {clauses}" };

    public SqlQuery<T> With(SecretProtector secrets) => new(Sql, Types, row => Read(row, secrets));
}

internal static class CredentialQuery
{
    /// <inheritdoc cref="SqlQuery.Select"/>
    public static CredentialQuery<T> Select<T>(string from, Func<SqlFields, Func<ISqlRow, SecretProtector, T>> declare)
    {
        var fields = new SqlFields();
        var read = declare(fields);
        var (list, types) = fields.Complete();
        return new($"SELECT {list} {from}", types, read);
    }
}
