using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.PasswordRules;

/// <summary>The host's rule is always enforced, and only DELETE brings the default rule back.</summary>
internal static class PasswordRuleWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeHost)
    {
        Editable = ["enforced"],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        if (edit.Wanted["enforced"].IsTrue())
        {
            return RouteCall.Put(edit.ToRequest());
        }

        if (edit.Changes("enforced"))
        {
            return ResourceEdit.RefuseRemovalBy("enforced");
        }

        return Refusal.Invalid("The rule", "Only the default rule is not enforced. Set \"enforced\" to true.");
    }
}
