using Microsoft.Extensions.Logging;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>Opens each connection of a node with the current password, and records why the server refuses.</summary>
internal sealed class DatabaseLogin(string? password, PrimaryServer primary, ILogger log)
{
    private readonly PoolerLogins _logins = new(primary);
    private volatile string? _password = password;
    private volatile bool _hasConnected;
    private Refusal? _refusal;
    private long _refusals;

    public bool IsRefused => Volatile.Read(ref _refusal) is { IsOfLogin: true };

    public long Refusals => Interlocked.Read(ref _refusals);

    /// <summary>Null unless the server refused the last new connection.</summary>
    public string? Warning => Volatile.Read(ref _refusal) is { } last
        ? $"the database refuses {(last.IsOfLogin ? "this node's login" : "new connections")}: {last.Fault}"
        : null;

    /// <param name="next">If null, the driver reads the password file for each connection.</param>
    /// <returns>False if the password is the same as before.</returns>
    public bool ChangePassword(string? next) => Interlocked.Exchange(ref _password, next) != next;

    public async ValueTask<NpgsqlConnection> OpenAsync(NpgsqlDataSource server, CancellationToken cancellationToken)
    {
        try
        {
            server.Password = _password!;
            var connection = await _logins.OpenAsync(server, cancellationToken).ConfigureAwait(false);
            _hasConnected = true;
            if (Interlocked.Exchange(ref _refusal, null) is not null)
            {
                PostgresLog.ConnectionsAccepted(log);
            }

            return connection;
        }
        catch (Exception thrown) when (thrown is FormatException or UnauthorizedAccessException
            or FileNotFoundException or DirectoryNotFoundException)
        {
            var fault = thrown is FormatException
                ? "a line of the password file does not have the form host:port:database:user:password"
                : $"the password file cannot be read: {thrown.Message}";
            Record(new(fault, IsOfLogin: true));
            throw new NpgsqlException(fault);
        }
        catch (NpgsqlException thrown) when (thrown is PostgresException || IsOfLogin(thrown))
        {
            Record(new(PostgresErrors.Text(thrown), IsOfLogin(thrown)));
            throw;
        }
    }

    // PgBouncer reports a wrong password as a protocol violation, and the driver reports a missing one.
    private static bool IsOfLogin(NpgsqlException thrown) => thrown.SqlState is ['2', '8', ..]
        || thrown.Message.Contains("authentication failed", StringComparison.Ordinal)
        || thrown.Message.StartsWith("No password", StringComparison.Ordinal);

    private void Record(Refusal refusal)
    {
        // A node that cannot connect at startup exits with its own message.
        _ = Interlocked.Increment(ref _refusals);
        if (!_hasConnected || Interlocked.Exchange(ref _refusal, refusal)?.IsOfLogin == refusal.IsOfLogin)
        {
            return;
        }

        if (refusal.IsOfLogin)
        {
            PostgresLog.LoginRefused(log, refusal.Fault);
        }
        else
        {
            PostgresLog.ConnectionsRefused(log, refusal.Fault);
        }
    }

    private sealed record Refusal(string Fault, bool IsOfLogin);
}
