using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Postgres;

internal static partial class PostgresLog
{
    [LoggerMessage(2220, LogLevel.Information,
        "Database {Place}: PostgreSQL {Version}, {Migrations} migrations applied")]
    public static partial void Opened(ILogger logger, string place, string version, int migrations);

    [LoggerMessage(2221, LogLevel.Warning, "{Advice}")]
    public static partial void Advice(ILogger logger, string advice);

    [LoggerMessage(2222, LogLevel.Error, "Commits to the database are failing: {Fault}")]
    public static partial void WritesFail(ILogger logger, string fault);

    [LoggerMessage(2223, LogLevel.Information, "Commits to the database are succeeding again")]
    public static partial void WritesWork(ILogger logger);

    [LoggerMessage(2224, LogLevel.Error, "The database is unavailable: {Fault}")]
    public static partial void Away(ILogger logger, string fault);

    [LoggerMessage(2225, LogLevel.Information, "The database is available again")]
    public static partial void Back(ILogger logger);

    [LoggerMessage(2226, LogLevel.Warning,
        "Lost the database connection while committing {Units} write batches ({Reason}). Checking the outcome.")]
    public static partial void OutcomeUnknown(ILogger logger, int units, string reason);

    [LoggerMessage(2227, LogLevel.Information,
        "Outcome of the interrupted commit of {Units} write batches: {Outcome}")]
    public static partial void OutcomeKnown(ILogger logger, int units, string outcome);

    [LoggerMessage(2228, LogLevel.Warning,
        "{Units} write batches were not written because their shards ({Shards}) have changed owner")]
    public static partial void Fenced(ILogger logger, int units, string shards);

    [LoggerMessage(2229, LogLevel.Error,
        "This node was declared down or replaced in the cluster, and has stopped writing to the database")]
    public static partial void NodeLost(ILogger logger);

    [LoggerMessage(2230, LogLevel.Error, "A handler of directory or quota changes threw an exception")]
    public static partial void ListenerThrew(ILogger logger, Exception exception);

    [LoggerMessage(2231, LogLevel.Warning,
        "The database {Place} cannot be reached yet (attempt {Attempt} of {Attempts}): {Fault}")]
    public static partial void NotReached(ILogger logger, string place, int attempt, int attempts, string fault);

    [LoggerMessage(3400, LogLevel.Warning, "{Warning}")]
    public static partial void TooFewConnections(ILogger logger, string warning);

    [LoggerMessage(3401, LogLevel.Warning,
        "{Migration} is waiting for a table that another session has locked, and will retry. "
            + "Oldest open transactions: {Transactions}")]
    public static partial void MigrationWaits(ILogger logger, string migration, string transactions);

    [LoggerMessage(3402, LogLevel.Information,
        "{Migration} is still running. An index build also waits for older transactions, such as that of pg_dump.")]
    public static partial void MigrationRuns(ILogger logger, string migration);

    [LoggerMessage(3403, LogLevel.Information, "Waiting for another node to finish migrating the database {Place}")]
    public static partial void AnotherNodeMigrates(ILogger logger, string place);

    [LoggerMessage(3404, LogLevel.Warning,
        "The database refuses new connections, so this node shares those that are open: {Fault}")]
    public static partial void ConnectionsRefused(ILogger logger, string fault);

    [LoggerMessage(3405, LogLevel.Error,
        "The database refuses this node's login: {Fault}. Update the password file, or change the password in "
            + "Store.ConnectionString and reload.")]
    public static partial void LoginRefused(ILogger logger, string fault);

    [LoggerMessage(3406, LogLevel.Information, "The database accepts new connections again")]
    public static partial void ConnectionsAccepted(ILogger logger);

    [LoggerMessage(3407, LogLevel.Warning, "Replacing all database connections, because {Reason}")]
    public static partial void PrimaryChanged(ILogger logger, string reason);

    [LoggerMessage(3090, LogLevel.Debug,
        "Cluster change notifications are interrupted. Polling still detects changes: {Fault}")]
    public static partial void ClusterFeedBroke(ILogger log, string fault);
}
