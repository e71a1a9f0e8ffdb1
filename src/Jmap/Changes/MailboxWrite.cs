using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>The plan for one Mailbox. An error takes precedence over the edit.</summary>
internal readonly record struct MailboxPlan(JmapError? Error, FolderEdit? Edit);

/// <summary>The creation, update or destruction of one Mailbox, which shares its commit with others.</summary>
/// <param name="planner">Is called for each attempt to commit.</param>
/// <param name="report">Gets the account after the commit, and the error or else the edit that was made.</param>
internal sealed class MailboxWrite(
    Func<MailAccount, MailboxPlan> planner, Action<MailAccount, JmapError?, FolderEdit?> report)
{
    private MailboxPlan _planned;
    private AccessDenial? _denial;

    /// <summary>Makes the writes in their order, with as many in each commit as it has room for.</summary>
    public static async ValueTask RunAsync(AccountWriter writer, WriteImpact impact, MailboxWrite[] writes)
    {
        while (writes.Length > 0)
        {
            var taken = 0;
            var isDone = await CommitAsync(writer, impact, (account, plan) =>
            {
                taken = AddWhileRoom(writes, account, plan);
                return plan.HasEdits;
            });
            if (writer.Failure is not null)
            {
                return;
            }

            var after = await writer.OpenAsync();
            foreach (var write in writes[..taken])
            {
                write.Report(after, isDone);
            }

            writes = writes[taken..];
        }
    }

    /// <summary>
    /// Makes updates that swap names or roles (RFC 8620 §5.3), all or none. Only a success is reported, so after a
    /// failure each update keeps its earlier error.
    /// </summary>
    public static async ValueTask SwapAsync(AccountWriter writer, MailboxWrite[] updates)
    {
        MailboxWrite[] valid = [];
        var isDone = await CommitAsync(writer, WriteImpact.Removal, (account, plan) =>
        {
            valid = Array.FindAll(updates, write => write.Plan(account) is not null);
            return valid.Length > 1 && TryAddSwap(valid, account, plan);
        });
        if (!isDone)
        {
            return;
        }

        var after = await writer.OpenAsync();
        foreach (var write in valid)
        {
            write.Report(after, isDone: true);
        }
    }

    /// <summary>Returns the Mailbox that has the name and the parent of the edit.</summary>
    public static AccountFolder? FindTarget(MailAccount account, FolderEdit edit)
    {
        var above = account.Find(edit.Parent.GetValueOrDefault()) is { } parent ? $"{parent.Row.Name}/" : "";
        return account.FindByPath(above + NameOf(account, edit));
    }

    public static string? NameOf(MailAccount account, FolderEdit edit) =>
        edit.Name ?? account.Find(edit.Folder.GetValueOrDefault())?.Name;

    /// <summary>Adds writes to the plan until it is full, and returns how many it has handled.</summary>
    private static int AddWhileRoom(MailboxWrite[] writes, MailAccount account, FolderEditPlan plan)
    {
        var taken = 0;
        while (taken < writes.Length && writes[taken].TryAdd(account, plan))
        {
            taken++;
        }

        return taken;
    }

    /// <summary>Each Mailbox first gives up its own name or role, and then takes the new one.</summary>
    private static bool TryAddSwap(MailboxWrite[] updates, MailAccount account, FolderEditPlan plan)
    {
        var edits = Array.ConvertAll(updates, static write => write._planned.Edit!);
        foreach (var edit in edits)
        {
            // An edit has a parent if it changes the name or the place of its Mailbox.
            var givingUp = new FolderEdit(edit.Folder)
            {
                Name = edit.Parent is null ? null : $"{Guid.NewGuid():N}",
                SpecialUse = edit.SpecialUse is null ? null : "",
            };
            if (plan.Add(givingUp) is not null)
            {
                return false;
            }
        }

        foreach (var edit in edits)
        {
            // A Mailbox that only moves must get its name back.
            var taking = edit.Parent is null ? edit : edit with { Name = NameOf(account, edit) };
            if (plan.Add(taking) is not null)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns whether a commit was made.</summary>
    /// <param name="fill">Adds the edits to the plan, and returns whether to commit it.</param>
    private static async ValueTask<bool> CommitAsync(
        AccountWriter writer, WriteImpact impact, Func<MailAccount, FolderEditPlan, bool> fill)
    {
        var result = await writer.CommitAsync((account, _) =>
        {
            var plan = MailboxAccess.PlanFolderEdits(account);
            if (!fill(account, plan))
            {
                return default;
            }

            var condition = writer.ConditionOf(account, impact)!;
            return writer.Call.Request.Access.EditFoldersAsync(account, plan, condition);
        });
        return result.Value?.Outcome == ChangeOutcome.Done;
    }

    /// <summary>Plans the write again. Returns null if it is refused.</summary>
    private FolderEdit? Plan(MailAccount account)
    {
        _planned = planner(account);
        _denial = null;
        return _planned.Error is null ? _planned.Edit : null;
    }

    /// <summary>Returns false if the write must wait for the next commit.</summary>
    private bool TryAdd(MailAccount account, FolderEditPlan plan)
    {
        if (Plan(account) is not { } edit)
        {
            return true;
        }

        if (!plan.HasRoomFor(edit))
        {
            return false;
        }

        _denial = plan.Add(edit);
        return true;
    }

    private void Report(MailAccount after, bool isDone)
    {
        var error = _planned.Error ?? ErrorOfCommit(after, isDone);
        report(after, error, _planned.Edit);
    }

    /// <summary>Translates a denial, whose code is an IMAP response code, into the error of JMAP.</summary>
    private JmapError? ErrorOfCommit(MailAccount after, bool isDone)
    {
        var text = $"{_denial?.Text}.";
        return _denial?.Code switch
        {
            null when isDone => null,
            null or "LIMIT" => new("overQuota", "The account has too many Mailboxes or subscriptions."),
            "NONEXISTENT" => JmapError.NotFound,
            "NOPERM" => JmapError.Forbidden(text),
            "HASCHILDREN" => new("mailboxHasChild"),
            "INUSE" => new("mailboxHasEmail"),
            "USEATTR" => JmapError.InvalidProperties(text, "role"),
            "ALREADYEXISTS" when FindTarget(after, _planned.Edit!) is { } other =>
                new JmapError("alreadyExists", text).With("existingId", Ids.Of(other.Id)),
            _ when _denial == FolderEditPlan.InvalidParent => JmapError.InvalidProperties(text, "parentId"),
            _ => JmapError.InvalidProperties(text, "name"),
        };
    }
}
