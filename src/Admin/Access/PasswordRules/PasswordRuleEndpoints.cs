using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.PasswordRules;

/// <summary>The routes of <see cref="PasswordRuleOperations"/>.</summary>
internal static class PasswordRuleEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Access");
        api.MapGet("/password-rule",
                (Caller caller, PasswordRuleOperations rules, CancellationToken cancel) =>
                    rules.FindAsync(caller, cancel).OkAsync())
            .Describe("getPasswordRule", "Shows the rule for new passwords")
            .WithDescription("Unless it is enforced, the API accepts a weak password with a warning.");
        api.MapPut("/password-rule",
                (NewPasswordRule rule, Caller caller, PasswordRuleOperations rules, CancellationToken cancel) =>
                    rules.SetAsync(caller, rule.MinLength, cancel).NoContentAsync())
            .Describe("setPasswordRule", "Sets the rule for new passwords, and enforces it in the API too")
            .WritesBack(PasswordRuleWriteBack.Rule);
        api.MapDelete("/password-rule",
                (Caller caller, PasswordRuleOperations rules, CancellationToken cancel) =>
                    rules.SetAsync(caller, null, cancel).NoContentAsync())
            .Describe("removePasswordRule", "Returns to the default rule, which only the console enforces");
    }
}
