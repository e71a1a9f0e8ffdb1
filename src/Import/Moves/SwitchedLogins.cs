using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Doors;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Commands;
using MailCluster.Import.Users;

namespace MailCluster.Import.Moves;

/// <summary>What the old server's list of users says about the password that a user has here.</summary>
internal enum ListedPassword
{
    /// <summary>There is no list, or it has no password for the user.</summary>
    Unknown,
    Same,
    Other,
    UserIsGone,
}

/// <summary>Carries passwords and locks before a switch, and decides if a user could log in afterwards.</summary>
/// <param name="file">The old server's list of users, or null.</param>
/// <param name="acceptsAll">Lets users switch whose password here may be out of date.</param>
internal sealed class SwitchedLogins(
    AdminClient client, CurrentUserFile? file, int iterations, bool acceptsAll, TimeProvider time)
{
    /// <summary>Does what "import users --update-moving" does, for one user.</summary>
    /// <exception cref="CommandException">The list cannot be read, or the node refuses.</exception>
    public async Task<ListedPassword> CarryAsync(UserView user, MovedMailbox result, CancellationToken cancel)
    {
        if (file is null || !HasOwnPassword(user))
        {
            return ListedPassword.Unknown;
        }

        if (file.Find(user.Address) is not { } list)
        {
            return ListedPassword.UserIsGone;
        }

        var hashed = ImportUsersCommand.WithKeys(
            list.Users, ImportUsersCommand.ClearPasswords(list), iterations, cancel);
        var comparison = new LoginComparison(client, list, new([], Update: true, Partial: true));
        var report = await NodeRetry.RunAsync(() => comparison.RunAsync(hashed, cancel), time, cancel);
        var notes = report.Changes.Concat(report.Differences).Select(static note => note.Reason);
        result.LoginNotes = [.. (result.LoginNotes ?? []).Union(notes)];
        if (report.OtherPasswords.Count > 0)
        {
            return ListedPassword.Other;
        }

        // A user who is locked needs no password.
        var row = list.Users[0];
        var isKnown = row.Password is not null || row.Suspended || list.LockedPasswords.Count > 0;
        return isKnown ? ListedPassword.Same : ListedPassword.Unknown;
    }

    /// <param name="door">The door's answer after the list's password was carried.</param>
    /// <exception cref="SourceFault">The password here may not be the one that the old server accepts.</exception>
    public void RequirePassword(UserView user, ListedPassword listed, UserDoorInfo door)
    {
        if (!acceptsAll && HasOwnPassword(user) && FindDoubt(user, listed, door) is { } doubt)
        {
            throw new SourceFault($"{doubt} To switch the user anyway, add --accept-passwords.");
        }
    }

    private static bool HasOwnPassword(UserView user) => !user.Shared && !user.FromDirectory;

    private static string? FindDoubt(UserView user, ListedPassword listed, UserDoorInfo door) =>
        (listed, door.Password) switch
        {
            (ListedPassword.UserIsGone, _) =>
                "The old server's list no longer has the user, who may have been removed.",
            (ListedPassword.Other, _) => "The password in the old server's list could not be carried.",
            (_, "differs") => "The old server has accepted a password that does not work here. "
                + "Give a current list with --users, or let the door keep passwords.",
            (ListedPassword.Unknown, "unknown") when !user.Suspended =>
                "No list and no login through the door has confirmed the password here. "
                + "Give a list with passwords in --users, or wait until the user has logged in.",
            _ => null,
        };
}
