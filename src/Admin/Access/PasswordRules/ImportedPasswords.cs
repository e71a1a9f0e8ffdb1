using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Access.PasswordRules;

/// <summary>Applies the password rule to the clear-text passwords of an import, before they are hashed.</summary>
internal static class ImportedPasswords
{
    /// <returns>One warning for all weak passwords, or null. If the rule is enforced, each is a fault.</returns>
    public static string? Check(PasswordRule rule, IEnumerable<ImportedUserRow> users, ICollection<ImportNote> faults)
    {
        List<ImportNote> weak = [];
        foreach (var user in users)
        {
            if (user.Password is { Length: > 0 } text
                && ForeignPassword.Parse(text, out _) is ForeignPassword.Clear clear
                && rule.FaultOf(user.Address, clear.Password) is { } fault)
            {
                weak.Add(new(user.Line, $"the password of {user.Address} is weak. {fault}"));
            }
        }

        if (rule.Enforced)
        {
            weak.ForEach(faults.Add);
            return null;
        }

        return weak is [] ? null : $"Weak passwords in the import: {weak.Count}. The first is in line {weak[0].Line}.";
    }
}
