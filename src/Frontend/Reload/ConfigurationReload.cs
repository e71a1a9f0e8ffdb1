using MailCluster.Actors.Storage;
using MailCluster.Admin.Maintenance.Reload;
using MailCluster.Admin.Operations;
using MailCluster.Cluster;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Storage;
using MailCluster.Storage.Postgres;

namespace MailCluster.Frontend.Reload;

/// <summary>Where the settings of a node come from.</summary>
/// <param name="Adjust">Applies the options of the command line that change settings.</param>
internal sealed record ConfigurationSource(
    string File, string? DataDirectory, ConfigurationValues Values,
    Func<MailClusterOptions, MailClusterOptions> Adjust);

/// <summary>Reads the configuration file again, and applies what can change while the node runs.</summary>
internal sealed partial class ConfigurationReload(
    MailClusterOptions options, NodeStatus status, IServiceProvider services, ILogger<ConfigurationReload> log)
    : IConfigurationReload, IDisposable
{
    private const int ReconnectChecks = 100;
    private static readonly TimeSpan s_reconnectPause = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _oneAtATime = new(1, 1);

    public string Node => options.Node.Name;

    /// <summary>Null if the node was started without a file.</summary>
    public ConfigurationSource? Source { get; set; }

    public async Task<Outcome<ReloadView>> ReloadAsync(CancellationToken cancellationToken)
    {
        await RestoreLoginAsync(cancellationToken);
        await _oneAtATime.WaitAsync(cancellationToken);
        try
        {
            return Source is not { } source
                ? Refuse(RefusalKind.Conflict, "The node was started without a configuration file.")
                : !status.IsServing ? Refuse(RefusalKind.Unavailable, "The node is starting or stopping.")
                : await ApplyAsync(source);
        }
        catch (Exception e) when (
            e is ConfigurationFaultException or StoreOpenException or IOException or UnauthorizedAccessException)
        {
            return Refuse(RefusalKind.Conflict, e.Message);
        }
        catch (StoreUnavailableException)
        {
            return Refuse(RefusalKind.Unavailable, "The tenants of the routes cannot be read from the store.");
        }
        finally
        {
            _oneAtATime.Release();
        }
    }

    public async Task RestoreLoginAsync(CancellationToken cancellationToken)
    {
        if (Source is not { } source
            || services.GetService<ClusterNode>() is not { Database.Login: { IsRefused: true } login } cluster)
        {
            return;
        }

        try
        {
            var wanted = ConfigurationLoader.Load(source.File, source.DataDirectory).Options.Store.ConnectionString;
            var isChanged = login.ChangePassword(
                ConnectionText.Parse(ConnectionText.WithPassword(options.Store.ConnectionString, wanted)).Password);
            for (var check = 0; isChanged && cluster.Mail.IsAway && check < ReconnectChecks; check++)
            {
                await Task.Delay(s_reconnectPause, TimeProvider.System, cancellationToken);
            }
        }
        catch (Exception e) when (e is ConfigurationFaultException or StoreOpenException)
        {
            NotReloaded(log, e.Message);
        }
    }

    public void Dispose() => _oneAtATime.Dispose();

    private async Task<ReloadView> ApplyAsync(ConfigurationSource source)
    {
        var wanted = ConfigurationLoader.Load(source.File, source.DataDirectory);
        var plan = ReloadPlan.Of(source.Values, wanted.Values);
        var database = services.GetService<ClusterNode>()?.Database;
        plan = database is null ? plan : plan.WithDatabasePassword(wanted.Values);

        // The mix of old and new values is validated too, because some settings limit each other.
        var merged = ConfigurationLoader.LoadValues(plan.Values, source.DataDirectory);
        await services.GetRequiredService<RunningSettings>().ApplyAsync(source.Adjust(merged.Options));
        _ = database?.Login.ChangePassword(ConnectionText.Parse(merged.Options.Store.ConnectionString).Password);
        Source = source with { Values = plan.Values };
        Reloaded(log, source.File, plan.Applied.IsEmpty ? "none" : string.Join(", ", plan.Applied));
        if (!plan.NeedRestart.IsEmpty)
        {
            NeedRestart(log, string.Join(", ", plan.NeedRestart));
        }

        return new(Node, source.File, plan.Applied, plan.NeedRestart, wanted.Advice);
    }

    private Refusal Refuse(RefusalKind kind, string reason)
    {
        NotReloaded(log, reason);
        return new(kind, "The configuration was not reloaded", reason);
    }

    [LoggerMessage(2303, LogLevel.Information, "Reloaded {File}. Changed settings: {Keys}")]
    private static partial void Reloaded(ILogger log, string file, string keys);

    [LoggerMessage(2304, LogLevel.Warning, "These changed settings take effect at the next restart: {Keys}")]
    private static partial void NeedRestart(ILogger log, string keys);

    [LoggerMessage(2305, LogLevel.Error, "The configuration was not reloaded, and the old settings stay: {Reason}")]
    private static partial void NotReloaded(ILogger log, string reason);
}
