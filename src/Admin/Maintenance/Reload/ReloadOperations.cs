using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Maintenance.Reload;

/// <summary>Applies the configuration file to the running node. If it refuses, nothing has changed.</summary>
internal interface IConfigurationReload
{
    string Node { get; }

    /// <summary>If the database refuses the node's login, applies the file's password ahead of a reload.</summary>
    Task RestoreLoginAsync(CancellationToken cancellationToken);

    Task<Outcome<ReloadView>> ReloadAsync(CancellationToken cancellationToken);
}

/// <summary>Reloads the configuration of this node only, because each node has its own file.</summary>
internal sealed class ReloadOperations(IConfigurationReload configuration, AuditLog auditLog)
{
    public async Task<Outcome<ReloadView>> ReloadAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        // The audit entry needs the database.
        await configuration.RestoreLoginAsync(cancellationToken);
        using var audit = caller.Audit("node.reload", null, configuration.Node);
        await auditLog.RecordAsync(audit, cancellationToken);
        return await configuration.ReloadAsync(cancellationToken);
    }
}
