using MailCluster.Admin.Accounts.LoginNames;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Import.Users;

/// <summary>Has the node check the login names of a list before its users are imported, and add them after.</summary>
internal static class LoginNameSender
{
    /// <summary>Returns null if the import takes no login names.</summary>
    /// <exception cref="CommandException">The node refuses or does not answer.</exception>
    public static async Task<LoginNameImportView?> SendAsync(
        AdminClient client, UserList list, bool isDryRun, CancellationToken cancel)
    {
        if (list.LoginNames is not { } names)
        {
            return null;
        }

        var view = await client.PostAsync(
            "imports/login-names", new(names, isDryRun), LoginNameJson.Default.LoginNameImport,
            LoginNameJson.Default.LoginNameImportView, cancel);
        ImportNote none = new(0, "the file has no login names; in a table, call their column \"login name\"");
        return names is [] ? view with { Warnings = [none] } : view;
    }
}
