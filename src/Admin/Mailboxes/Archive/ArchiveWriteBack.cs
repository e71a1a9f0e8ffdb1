using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Mailboxes.Archive;

/// <summary>A response has no address if nothing is archived. Only DELETE stops the copies.</summary>
internal static class ArchiveWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeTenant)
    {
        Informational = ["problem"],
        Translate = static edit =>
            edit.Wanted["address"] is null ? edit.KeepDespite("address") : RouteCall.Put(edit.ToRequest()),
    };
}
