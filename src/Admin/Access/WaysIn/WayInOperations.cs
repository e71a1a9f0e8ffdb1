using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Admin.Access.Webmail;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.Queue;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Access.WaysIn;

/// <summary>Shows and ends the ways into an account that a new password leaves open.</summary>
internal sealed class WayInOperations(
    LinkRules rules, WayInStore store, ContainmentStore queued, QueueWrites queue, WebmailSessions webmail)
{
    private const int RowsPerCommit = 500;

    /// <summary>It is listed, but no warning names it, because it does not outlast the password.</summary>
    private static readonly WayInView Webmail = new(WayInView.WebmailKind, "Open webmail session", [], CanEnd: true);

    public Task<Outcome<Page<WayInView>>> ListAsync(Caller caller, LoginName who, CancellationToken cancel) =>
        rules.Person(caller, who, Permission.ReadMailbox, Permission.ReadAccess, cancel)
            .RunAsync<Page<WayInView>>(async person =>
            {
                var ways = await store.ListAsync([person], cancel);
                List<WayInView> views = [.. ways.Select(View)];
                if (person.User is { } user && await webmail.HasAnyAsync(user.Id, cancel))
                {
                    views.Add(Webmail);
                }

                return new Page<WayInView>([.. views], null);
            });

    /// <summary>Call it before the password is set. The help desk may not change forwarding or shares.</summary>
    public static Refusal? RequireToEnd(Caller caller, bool ends) =>
        ends ? caller.Require(Permission.ChangeTenant) : null;

    /// <summary>
    /// Ends the other ways if asked. A repeated PUT skips a password that is already set, so a failure must leave the
    /// old one. <see cref="AfterPasswordAsync"/> ends what the former holder has added in between.
    /// </summary>
    public Task BeforePasswordAsync(Caller caller, Invitee person, bool ends) =>
        ends ? EndAsync(caller, person) : Task.CompletedTask;

    /// <summary>Follows every change of passwords: ends the other ways if asked, and warns of those left.</summary>
    /// <param name="people">Users or administrators whose password the caller has been allowed to set.</param>
    public async Task AfterPasswordAsync(Caller caller, Invitee[] people, bool ends, CancellationToken cancel)
    {
        if (ends)
        {
            foreach (var person in people)
            {
                await EndAsync(caller, person);
            }
        }

        var others = Array.FindAll(people, person => person.LoginId != caller.LoginId);
        if (caller.OnWarning is null || others is [])
        {
            return;
        }

        try
        {
            var left = await store.ListAsync(others, cancel);
            foreach (var open in left)
            {
                caller.Warn($"This way into {open.Person.Name} remains. {View(open)}.");
            }

            if (!ends && left is not [])
            {
                caller.Warn(
                    "For a new person, set the password with endOtherAccess (--end-other-access on the command line).");
            }
        }
        catch (StoreUnavailableException)
        {
            caller.Warn("The change was saved, but the search for other ways into the account failed.");
        }
    }

    private static WayInView View(OpenWay open)
    {
        // The names of app passwords may be sealed, so no query can select them.
        var names = open.Way.Kind == "app-password"
            ? [.. open.Person.User!.AppPasswords.Select(static device => device.Name)] : open.Names;
        return new(open.Way.Kind, open.Way.Title, names, open.Way.Ends.Length > 0);
    }

    private static bool IsForwardedCopyOf(AccountRecord user, SpoolRow row) =>
        row.Remote!.Clearance?.Route is { Kind: RouteKind.Forward, HasCopy: true, OtherUsers: [] } route
        && route.User == user.Id;

    /// <summary>The password may have been set, so a client that disconnects must not cancel this.</summary>
    private async Task EndAsync(Caller caller, Invitee person)
    {
        var open = await store.ListAsync([person], CancellationToken.None);
        var ended = open.Select(View).Where(static way => way.CanEnd).Select(static way => way.ToString()).ToArray();
        var action = person.User is null ? "admin.end-access" : "user.end-access";
        using var audit = ended is [] ? null : caller.Audit(action, person).Set("ended", null, ended);
        await store.EndAsync(person, CancellationToken.None);
        if (person.User is { IsLocked: true } user)
        {
            await RemoveHeldForwardsAsync(caller, user);
        }
    }

    /// <summary>They would reach the former holder after the lock. The mailbox has these messages.</summary>
    private async Task RemoveHeldForwardsAsync(Caller caller, AccountRecord user)
    {
        SpoolId after = default;
        while (true)
        {
            var rows = await queued.ListQueuedAsync(user, after, RowsPerCommit, CancellationToken.None);
            if (rows.IsEmpty)
            {
                return;
            }

            var forwards = rows.Where(row => IsForwardedCopyOf(user, row));
            await queue.RemoveOfUserAsync(caller, user.Id, [.. forwards]);
            after = rows[^1].Id;
        }
    }
}
