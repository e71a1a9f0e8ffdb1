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
        // A stale copy would lift a new suspension, or turn the tenant's former one into the user's own.
        if (edit.Changes("suspended"))
        {
            return Refusal.Conflict(
                "The field cannot be changed here",
                "\"suspended\" differs from its present value, and the body may be out of date. Nothing was changed. "
                + "To change it, use PUT users/{address}/suspension. Otherwise read the user again.");
        }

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
