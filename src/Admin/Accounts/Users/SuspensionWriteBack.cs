using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Users;

/// <summary>A body that lists who has suspended the user does not add a suspension of the caller.</summary>
internal static class SuspensionWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeTenant)
    {
        IsResponse = static body => body["suspendedBy"] is JsonArray { Count: > 0 },
        Informational = ["suspendedBy"],
    };
}
