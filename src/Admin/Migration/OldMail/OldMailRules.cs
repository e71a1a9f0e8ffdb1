using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>The rules that the operations and the job share.</summary>
internal static class OldMailRules
{
    public static bool MayImport(AccountRecord user) =>
        user.Allows(MailboxAction.Open) && !user.SwitchedOff.HasFlag(UserSwitches.Import);
}
