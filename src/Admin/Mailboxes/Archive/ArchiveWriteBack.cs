using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Mailboxes.Archive;

/// <summary>An address of null stops the copies.</summary>
internal static class ArchiveWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeTenant)
    {
        Informational = ["problem"],
        Translate = static edit => edit.Wanted["address"] is null ? RouteCall.Delete : RouteCall.Put(edit.ToRequest()),
    };
}
