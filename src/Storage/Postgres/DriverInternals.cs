using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Npgsql;
using Npgsql.Internal;

#pragma warning disable NPG9001 // PostgresFailoverTests fails if an update of Npgsql changes these members.

namespace MailCluster.Storage.Postgres;

/// <summary>The things that a failover needs and for which Npgsql has no public API (decision 93).</summary>
internal static class DriverInternals
{
    /// <summary>A socket directory that cannot exist, so that connecting fails at once.</summary>
    private static readonly NpgsqlDataSource s_noServer =
        new NpgsqlSlimDataSourceBuilder("Host=/dev/null;Pooling=false;GSS Encryption Mode=Disable").Build();

    public static Socket SocketOf(NpgsqlConnection connection) => SocketField(ConnectorOf(connection));

    /// <summary>Returns the stream of the protocol's messages, which is above TLS.</summary>
    public static Stream StreamOf(NpgsqlConnection connection) => StreamField(ConnectorOf(connection));

    /// <summary>
    /// Makes a timeout or a cancellation only close the connection, which must not be from the driver's pool. A cancel
    /// request would end a commit's wait for its standby, and would block a thread if the server is silent.
    /// </summary>
    /// <remarks>Npgsql sends the request to the server of the connection's data source.</remarks>
    public static void PreventCancelRequests(NpgsqlConnection connection) =>
        DataSourceField(ConnectorOf(connection)) = s_noServer;

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Connector")]
    private static extern NpgsqlConnector ConnectorOf(NpgsqlConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_socket")]
    private static extern ref Socket SocketField(NpgsqlConnector connector);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_stream")]
    private static extern ref Stream StreamField(NpgsqlConnector connector);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<DataSource>k__BackingField")]
    private static extern ref NpgsqlDataSource DataSourceField(NpgsqlConnector connector);
}
