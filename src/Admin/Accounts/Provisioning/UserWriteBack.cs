using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;

namespace MailCluster.Admin.Accounts.Provisioning;

/// <summary>Turns an edited user into a request. The suspension in the response may be that of the tenant.</summary>
internal static class UserWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeTenant)
    {
        Informational = ["canLogIn", "number", "foreignScheme", "appPasswords", "move"],
        Editable = [MustChangePassword],
        Translate = Translate,
    };

    private const string MustChangePassword = "mustChangePassword";

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        // A new password clears the flag, so it is out of date when the client repeats its request.
        var setsPassword = edit.Changes("password") || edit.Changes("hash");
        var isOutdated = setsPassword && edit.Wanted[MustChangePassword].IsTrue();
        if (edit.Changes(MustChangePassword) && !isOutdated)
        {
            return ResourceEdit.RefuseChangeOf(MustChangePassword);
        }

        var request = edit.ToPartialRequest();
        request["keepSuspension"] = true;
        if (edit.Changes("name"))
        {
            request["name"] ??= "";
        }

        if (edit.Changes("plan"))
        {
            request["plan"] ??= PlanText.None;
        }

        return RouteCall.Put(request);
    }
}
