using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>A lock or a termination that is written back as false is lifted.</summary>
internal static class LifecycleWriteBack
{
    public static readonly WriteBackRule Lock = new(Permission.ChangeHost)
    {
        Editable = ["locked"],
        Translate = static edit =>
            edit.Wanted["locked"].IsTrue() ? RouteCall.Put(edit.ToRequest()) : edit.DeleteBecauseOf("locked"),
    };

    /// <summary>Any other body terminates the tenant, and that can be repeated.</summary>
    public static readonly WriteBackRule Termination = new(Permission.ChangeHost)
    {
        IsResponse = static body => body["terminated"].IsFalse(),
        Informational = ["restorableUntil"],
        Editable = ["terminated"],
        Translate = static _ => RouteCall.Delete,
    };
}
