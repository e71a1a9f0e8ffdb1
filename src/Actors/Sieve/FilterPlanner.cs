using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Sieve.Running;

namespace MailCluster.Actors.Sieve;

/// <summary>
/// Turns the actions of scripts into a plan. An action that is not possible never loses the message: it is then kept,
/// and the report says why (RFC 5228 §2.10.6). Each envelope recipient has its own actions, and equal ones are carried
/// out once (invariant I14).
/// </summary>
internal sealed class FilterPlanner(
    FolderTargets folders, MailboxQuotas quotas, EditedBodies edited, Redirects redirects, OutgoingActions outgoing)
{
    private static readonly SieveAction.Store s_keep = new("INBOX", [], null) { IsKeep = true };
    private static readonly SieveAction.Store s_junk = new("INBOX", [], null) { SpecialUse = SpecialUses.Junk };

    /// <param name="run">Runs the scripts for one envelope recipient.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask FillAsync(FilterPlan plan, Func<SpoolRow, ValueTask<SieveResult>> run)
    {
        var (sent, copies) = (new List<SieveAction>(), new List<Copy>());
        var runs = new List<(PlannedRecipient Recipient, SieveResult Run)>();
        foreach (var row in plan.Row.ForEachRecipient())
        {
            plan.Current = new(row);
            plan.Reports.Add(plan.Report);
            var result = await run(row);
            runs.Add((plan.Current, result));
            if (result.Error is { } error)
            {
                plan.Report.Add(SieveEffect.Failed, error.ToString());
            }

            plan.Marks.AddRange(result.Marks.ExceptBy(plan.Marks.ConvertAll(static m => m.Key), static m => m.Key));
        }

        // Of equal actions only the first is carried out, so those of the host and the tenant come before any user's.
        foreach (var (recipient, action) in runs
            .SelectMany(static one => one.Run.Actions, static (one, action) => (one.Recipient, Action: action))
            .Where(static one => one.Action is not SieveAction.Store).OrderBy(static one => one.Action.Level))
        {
            plan.Current = recipient;
            await SendAsync(plan, action, sent);
        }

        foreach (var (recipient, result) in runs)
        {
            plan.Current = recipient;
            List<SieveAction.Store> stores = [.. result.Actions.OfType<SieveAction.Store>()];
            stores = recipient.MustKeep && stores.Count == 0 ? [recipient.IsUnwanted ? s_junk : s_keep] : stores;
            await FindFoldersAsync(plan, stores, copies);
            if (stores.Count == 0
                && !plan.Report.Effects.Intersect([SieveEffect.Rejected, SieveEffect.Redirected]).Any())
            {
                plan.Report.Add(SieveEffect.Discarded, Describe(result.Actions.OfType<SieveAction.Discard>().Last()));
            }
        }

        await StoreAsync(plan, await WithinQuotaAsync(plan, copies));
    }

    private static string Describe(SieveAction.Discard discard) => FormattableString.Invariant(
        $"discarded by \"{discard.Script}\", line {discard.Line}{OwnerOf(discard.Level)}");

    private static string OwnerOf(SieveLevel level) => level switch
    {
        SieveLevel.Host => " (the host's filter)",
        SieveLevel.Tenant => " (the tenant's filter)",
        _ => "",
    };

    private static int CountFolders(IEnumerable<Copy> copies) => copies.DistinctBy(static one => one.Target.Id).Count();

    /// <summary>A copy is read or deleted only if it is so for each recipient. Other flags add up.</summary>
    private static IEnumerable<string> MergeFlags(List<Copy> copies) =>
        copies.SelectMany(static copy => copy.Action.Flags).Distinct(StringComparer.OrdinalIgnoreCase).Where(
            flag => flag is not ("\\Seen" or "\\Deleted")
                || copies.TrueForAll(copy => copy.Action.Flags.Contains(flag)));

    /// <param name="sent">The actions that have been carried out for this or an earlier recipient.</param>
    private async ValueTask SendAsync(FilterPlan plan, SieveAction action, List<SieveAction> sent)
    {
        if (sent.Exists(earlier => ActionList.IsRepeated(earlier, action)))
        {
            if (action is SieveAction.Redirect again)
            {
                plan.Report.Add(SieveEffect.Redirected, $"redirected to <{again.Address}>");
            }

            return;
        }

        if (action is SieveAction.Redirect { Header: not null } edit && !HasVersionLeft(sent, edit))
        {
            plan.Current.MustKeep = true;
            plan.Report.Add(SieveEffect.Failed, $"not redirected to <{edit.Address}>: too many versions of the header");
            return;
        }

        var known = plan.Report.Effects.Count;
        await (action switch
        {
            SieveAction.Redirect redirect => redirects.AddAsync(plan, redirect),
            SieveAction.Vacation vacation => outgoing.AddAsync(plan, vacation),
            SieveAction.Notify notify => outgoing.AddAsync(plan, notify),
            SieveAction.Reject reject => outgoing.AddAsync(plan, reject),
            _ => default,
        });
        if (plan.Report.Effects.Skip(known)
            .Any(static effect => effect is SieveEffect.Redirected or SieveEffect.Answered or SieveEffect.Notified))
        {
            sent.Add(action);
        }
    }

    /// <summary>
    /// The limit of one script also holds for all recipients together, because each version is stored. The implicit
    /// keep may add one.
    /// </summary>
    private static bool HasVersionLeft(IEnumerable<SieveAction> earlier, SieveAction action) =>
        earlier.Append(action).Where(one => one.Level == action.Level).Select(static one => one.EditedHeader)
            .OfType<SieveHeader>().Distinct().Count() <= SieveLimits.HeaderVersions + 1;

    private async ValueTask FindFoldersAsync(FilterPlan plan, List<SieveAction.Store> stores, List<Copy> copies)
    {
        var first = copies.Count;
        foreach (var store in stores)
        {
            var target = await folders.FindAsync(plan.Mailbox.Id, store, plan.Message.IsJunk, mayCreate: true);
            if (target.Problem is { } problem)
            {
                plan.Report.Add(SieveEffect.Failed, problem);
            }

            // Several names may lead to one folder, which gets one copy (RFC 5228 §2.10.3).
            if (copies.FindIndex(first, other => other.Target.Id == target.Id) < 0)
            {
                copies.Add(new(target, store, plan.Row.Envelope.Recipient, plan.Report));
            }
        }
    }

    /// <summary>
    /// The first copy was accepted at RCPT, so only further ones can exceed the quota. The user's copies then become a
    /// single kept one. Those of the tenant and the host follow only if they alone are too many.
    /// </summary>
    private async ValueTask<List<Copy>> WithinQuotaAsync(FilterPlan plan, List<Copy> copies)
    {
        var count = CountFolders(copies);
        if (await FitAsync(count))
        {
            return copies;
        }

        var keepsOthers = await FitAsync(CountFolders(copies.Where(static one => one.Action.Level != SieveLevel.User)));
        var inbox = await folders.FindDefaultAsync(plan.Mailbox.Id, plan.Message.IsJunk);
        foreach (var report in copies.Select(static copy => copy.Report).Distinct())
        {
            report.Add(SieveEffect.Failed, $"{count} copies would exceed the quota");
        }

        return
        [
            .. copies.Select(copy => keepsOthers && copy.Action.Level != SieveLevel.User
                    ? copy : copy with { Target = inbox, Action = s_keep })
                .DistinctBy(static copy => (copy.Target.Id, copy.Report)),
        ];

        async ValueTask<bool> FitAsync(int number) => number <= 1
            || await quotas.HasRoomAsync(plan.Mailbox.Id, (long)plan.Row.Octets * number, CancellationToken.None);
    }

    private async ValueTask StoreAsync(FilterPlan plan, List<Copy> copies)
    {
        var stored = new List<SieveAction>();
        foreach (var folder in copies.GroupBy(static copy => copy.Target.Id))
        {
            var level = folder.Min(static copy => copy.Action.Level);
            List<Copy> deciding = [.. folder.Where(copy => copy.Action.Level == level)];
            var (_, action, recipient, report) = deciding[0];
            if (action.Header is not null && !HasVersionLeft(stored, action))
            {
                action = action with { Header = null };
                report.Add(SieveEffect.Failed, "a copy was not edited: too many versions of the header");
            }

            stored.Add(action);
            var body = await edited.GetLocalAsync(plan, action.Header, recipient);
            plan.Copies.Add(FolderTargets.CopyOf(folder.Key, [.. MergeFlags(deciding)]) with { Edited = body });
            foreach (var copy in folder)
            {
                copy.Report.Stored(copy.Target.Name, copy.Action.IsKeep || copy.Target.Problem is not null);
            }
        }
    }

    /// <summary>A copy that the scripts have chosen for one envelope recipient.</summary>
    private sealed record Copy(FolderTarget Target, SieveAction.Store Action, string Recipient, FilterReport Report);
}
