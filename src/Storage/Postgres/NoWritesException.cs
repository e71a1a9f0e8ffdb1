using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>Thrown when the servers that could be reached are not writable.</summary>
/// <param name="isPassing">
/// True if the error may be temporary, because another server may be about to take over.
/// </param>
internal sealed class NoWritesException(string message, bool isPassing) : NpgsqlException(message)
{
    public override bool IsTransient => isPassing;

    /// <summary>True if a pooler has reused an old session, so that the next login may reach another server.</summary>
    public bool IsOfReusedSession { get; init; }
}
