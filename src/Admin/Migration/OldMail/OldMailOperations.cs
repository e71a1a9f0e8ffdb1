using System.Globalization;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Translations;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>Lets users import their mail from another IMAP server (decision 112). A job does the copying.</summary>
internal sealed class OldMailOperations(
    OldMailOptions options, CallerDirectory lookup, OldMailStore store, IOldMailProbe probe, MailboxQuotas quotas,
    UpgradeGate gate, TrialRestore trial, AuditLog auditLog, TimeProvider time)
{
    private const int UserLengthMax = 320;
    private const int PasswordLengthMax = 1024;

    public bool IsEnabled => options.Enabled;

    /// <summary>Returns why the caller cannot import into this mailbox now, or null. It connects to nothing.</summary>
    public Task<Refusal?> CheckAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancel).RunAsync(user => RefuseAsync(user, cancel));

    /// <summary>A login that fails is not a refusal. The result names the problem.</summary>
    public Task<Outcome<OldMailPreview>> TestAsync(
        Caller caller, string address, OldMailLogin login, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancel).RunAsync<OldMailPreview>(async user =>
        {
            if ((await RefuseAsync(user, cancel) ?? Check(login)) is { } refusal)
            {
                return refusal;
            }

            var trimmed = Trim(login);
            using (var audit = caller.Audit("old-mail.test", user).Set("source", null, trimmed.ToString()))
            {
                await auditLog.RecordAsync(audit, cancel);
            }

            var found = await probe.TestAsync(user, trimmed, cancel);
            if (found.IsRefused)
            {
                return found;
            }

            var (used, limit) = await quotas.ShowAsync(user.Id.Mailbox, cancel);
            return found.Value with { Advice = AdviceFor(found.Value.Problem), UsedOctets = used, QuotaOctets = limit };
        });

    /// <summary>Queues the import without connecting, so that a long list of users starts at once.</summary>
    public Task<Outcome<OldMailView>> StartAsync(
        Caller caller, string address, OldMailLogin login, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancel).RunAsync<OldMailView>(async user =>
        {
            if ((await RefuseAsync(user, cancel) ?? Check(login)) is { } refusal)
            {
                return refusal;
            }

            var trimmed = Trim(login);
            var now = DateTimeOffset.FromUnixTimeMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds());
            var row = new OldMailRow(
                user.Id.Mailbox, user.Tenant, user.Address, trimmed.Server, trimmed.User, (long)OldMailState.Queued,
                Problem: null, now, now + options.CopyTimeMax, Due: now, Turn: 0, new OldMailProgress().ToJson());
            using var audit = caller.Audit("old-mail.start", user).Set("source", null, trimmed.ToString());
            if (!await store.StartAsync(user, row, login.Password, cancel))
            {
                return Refusal.InUse("An import is running", "Stop it before you start another one.");
            }

            return ViewOf(row);
        });

    public Task<Outcome<OldMailView>> ShowAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancel).RunAsync(user => ShowAsync(user, cancel));

    /// <summary>Deletes the password. The mail that has been copied stays.</summary>
    public Task<Outcome<OldMailView>> StopAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancel).RunAsync(async user =>
        {
            using var audit = caller.Audit("old-mail.stop", user);
            _ = await store.EndAsync(
                [user.Id.Value], (long)OldMailState.Stopped, null, (long)OldMailNotice.None, time.GetUtcNow(), cancel);
            return await ShowAsync(user, cancel);
        });

    public Task<Outcome<Page<OldMailView>>> ListAsync(
        Caller caller, string tenant, PageRequest page, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, tenant, cancel).Validate(() => page.Fault)
        .RunAsync<Page<OldMailView>>(async found =>
        {
            if (!page.TryAfterNumber(out var after))
            {
                return PageRequest.InvalidAfter;
            }

            var rows = await store.ListAsync(found.Id, after, page.RowsToRead, cancel);
            return page.Of(rows, ViewOf, static row => row.Mailbox.Value.ToString(CultureInfo.InvariantCulture));
        });

    private static OldMailLogin Trim(OldMailLogin login) =>
        login with { Server = login.Server.Trim(), User = login.User.Trim() };

    private static string? AdviceFor(OldMailProblem? problem) =>
        problem is { } known ? OldMailText.Of(known, Language.English) : null;

    private static bool IsLine(string? text, int lengthMax) =>
        !string.IsNullOrWhiteSpace(text) && text.Length <= lengthMax && !text.Any(char.IsControl);

    private static OldMailView ViewOf(OldMailRow row)
    {
        var progress = OldMailProgress.Parse(row.Progress);
        var problem = (OldMailProblem?)row.Problem;
        return new(
            row.Address, row.Server, row.Login, (OldMailState)row.State, problem, AdviceFor(problem), row.Started,
            row.Ends, row.Due, Math.Max(progress.Messages, progress.Copied), progress.Copied, progress.CopiedOctets,
            progress.SkippedCount, progress.Skipped);
    }

    private async Task<Outcome<OldMailView>> ShowAsync(AccountRecord user, CancellationToken cancel) =>
        await store.FindAsync(user.Id.Mailbox, cancel) is { } row
            ? ViewOf(row)
            : new Refusal(RefusalKind.NotFound, "No such import", $"{user.Address} has not imported old mail.");

    private Refusal? Check(OldMailLogin login)
    {
        if (!IsLine(login.User, UserLengthMax))
        {
            return Refusal.Invalid("The login name", "Enter the name with which you log in to the old server.");
        }

        if (!IsLine(login.Password, PasswordLengthMax))
        {
            return Refusal.Invalid("The password", "Enter the password for the old server.");
        }

        return probe.CheckServer(login.Server?.Trim() ?? "");
    }

    private async Task<Refusal?> RefuseAsync(AccountRecord user, CancellationToken cancel)
    {
        const string Title = "Old mail cannot be imported";
        if (!options.Enabled || trial.IsOn)
        {
            return Refusal.Conflict(Title, "Imports are turned off on this server. Ask your provider.");
        }

        if (!OldMailRules.MayImport(user))
        {
            return Refusal.Conflict(Title, OldMailText.Of(OldMailProblem.AccountClosed, Language.English));
        }

        return await gate.FindRefusalAsync("The import of old mail", cancel) is { } why ? Refusal.Upgrading(why) : null;
    }
}
