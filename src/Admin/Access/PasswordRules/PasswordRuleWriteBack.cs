using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Access.PasswordRules;

/// <summary>The host's rule is always enforced, so a rule that is not enforced must be the default.</summary>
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

        var length = PasswordRule.Default.MinLength;
        if (JsonValues.AreSame(length, edit.Wanted["minLength"]))
        {
            return RouteCall.Delete;
        }

        return Refusal.Invalid(
            "The rule",
            $"Only the default rule is not enforced. Set \"enforced\" to true, or \"minLength\" to {length}.");
    }
}
