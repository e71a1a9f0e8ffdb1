using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Outbound.SendAs;

/// <summary>A grant can be written back even if the caller could not give it, or it is no longer in effect.</summary>
internal static class SendAsWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeTenant)
    {
        IgnoresEdits = true,
    };
}
