using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>
/// Turns the actions of scripts into a plan. An action that is not possible never loses the message: it is then kept,
/// and the report says why (RFC 5228 §2.10.6).
/// </summary>
internal sealed class FilterPlanner(
    FolderTargets folders, MailboxQuotas quotas, EditedBodies edited, Redirects redirects, OutgoingActions outgoing)
{
    private static readonly SieveAction.Store s_keep = new("INBOX", [], null) { IsKeep = true };
    private static readonly SieveAction.Store s_junk = new("INBOX", [], null) { SpecialUse = SpecialUses.Junk };

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask FillAsync(FilterPlan plan, SieveResult result)
    {
        if (result.Error is { } error)
        {
            plan.Report.Add(SieveEffect.Failed, error.ToString());
        }

        if (result.Actions.Select(HeaderOf).OfType<SieveHeader>().Distinct().Count() > EditedBodies.VersionsMax)
        {
            plan.Report.Add(
                SieveEffect.Failed, $"the actions use more than {EditedBodies.VersionsMax} versions of the header");
            result = new([s_keep], [], null, null);
        }

        plan.Marks.AddRange(result.Marks);
        foreach (var action in result.Actions)
        {
            await (action switch
            {
                SieveAction.Redirect redirect => redirects.AddAsync(plan, redirect),
                SieveAction.Vacation vacation => outgoing.AddAsync(plan, vacation),
                SieveAction.Notify notify => outgoing.AddAsync(plan, notify),
                SieveAction.Reject reject => outgoing.AddAsync(plan, reject),
                _ => default,
            });
        }

        await StoreAsync(plan, [.. result.Actions.OfType<SieveAction.Store>()]);
        if (plan is { Copies: [], IsRejected: false } && !plan.Report.Effects.Contains(SieveEffect.Redirected))
        {
            plan.Report.Add(SieveEffect.Discarded, "discarded");
        }
    }

    private static SieveHeader? HeaderOf(SieveAction action) =>
        (action as SieveAction.Store)?.Header ?? (action as SieveAction.Redirect)?.Header;

    private async ValueTask StoreAsync(FilterPlan plan, List<SieveAction.Store> stores)
    {
        var (mailbox, isJunk) = (plan.Mailbox.Id, plan.Message.IsJunk);
        var targets = new List<(FolderTarget Target, SieveAction.Store Action)>();
        foreach (var store in plan.MustKeep && stores.Count == 0 ? [plan.IsUnwanted ? s_junk : s_keep] : stores)
        {
            var target = await folders.FindAsync(mailbox, store, isJunk, mayCreate: true);
            if (target.Problem is { } problem)
            {
                plan.Report.Add(SieveEffect.Failed, problem);
            }

            // Several names may lead to one folder, which gets one copy (RFC 5228 §2.10.3).
            if (!targets.Exists(other => other.Target.Id == target.Id))
            {
                targets.Add((target, store));
            }
        }

        // The first copy was accepted at RCPT, so only further ones can exceed the quota.
        if (targets.Count > 1
            && !await quotas.HasRoomAsync(mailbox, (long)plan.Row.Octets * targets.Count, CancellationToken.None))
        {
            plan.Report.Add(SieveEffect.Failed, $"{targets.Count} copies would exceed the quota");
            targets = [(await folders.FindDefaultAsync(mailbox, isJunk), s_keep)];
        }

        foreach (var (target, store) in targets)
        {
            var body = await edited.GetAsync(plan, store.Header, isRedirected: false);
            plan.Copies.Add(FolderTargets.CopyOf(target.Id, store.Flags) with { Edited = body });
            plan.Report.Stored(target.Name, store.IsKeep || target.Problem is not null);
        }
    }
}
