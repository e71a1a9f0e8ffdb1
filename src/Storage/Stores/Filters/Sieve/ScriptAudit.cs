using MailCluster.Actors.Storage;
using MailCluster.Shared.ManageSieve;
using MailCluster.Shared.Sasl;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Storage.Stores.Filters.Sieve;

/// <summary>Records changes by ManageSieve and JMAP in the audit log, under the same actions as the API.</summary>
internal static class ScriptAudit
{
    /// <summary>Returns null if the request changes nothing.</summary>
    public static AuditScope? Begin(ScriptRequest request, SaslIdentity user, string source, string protocol)
    {
        return request switch
        {
            ScriptRequest.Put put => Entry("sieve.put", put.Name).Set("size", null, put.Content.Length),
            ScriptRequest.Activate { Name: null or "" } => Entry("sieve.deactivate", null),
            ScriptRequest.Activate activate => Entry("sieve.activate", activate.Name),
            ScriptRequest.Delete delete => Entry("sieve.remove", delete.Name),
            ScriptRequest.Rename rename => Entry("sieve.rename", null).Set("script", rename.Name, rename.NewName),
            _ => null,
        };

        AuditScope Entry(string action, string? script) =>
            new AuditScope(
                new(user.Address, AuditActor.UserRole, source), action, user.Tenant,
                user.Delegation?.Address ?? user.Address, user.Delegation?.Account ?? user.Account)
                .Set("script", null, script).Set("protocol", null, protocol);
    }
}
