using MailCluster.Actors.Sharing;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>The creation, update or destruction of one Mailbox, which shares its commit with others.</summary>
/// <param name="read">Is called for each attempt. An error takes precedence over the edit.</param>
/// <param name="report">Gets the account after the commit, and the error or else the edit that was made.</param>
internal sealed class MailboxWrite(
    Func<MailAccount, (JmapError? Error, FolderEdit? Edit)> read, Action<MailAccount, JmapError?, FolderEdit?> report)
{
    private (JmapError? Error, FolderEdit? Edit) _asked;
    private AccessDenial? _denial;

    /// <summary>Makes the writes in their order, with as many in each commit as it has room for.</summary>
    public static async ValueTask RunAsync(AccountWriter writer, WriteImpact impact, MailboxWrite[] writes)
    {
        while (writes.Length > 0)
        {
            var taken = 0;
            var isDone = await CommitAsync(writer, impact, (account, plan) =>
            {
                taken = writes.TakeWhile(write => write.TryAdd(account, plan)).Count();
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
    /// Makes updates that swap names or roles (RFC 8620 §5.3), all or none. Each Mailbox first gives up its own. Only a
    /// success is reported.
    /// </summary>
    public static async ValueTask SwapAsync(AccountWriter writer, MailboxWrite[] updates)
    {
        MailboxWrite[] valid = [];
        var isDone = await CommitAsync(writer, WriteImpact.Removal, (account, plan) =>
        {
            valid = Array.FindAll(updates, write => write.Read(account) is not null);
            var edits = Array.ConvertAll(valid, static write => write._asked.Edit!);
            return edits.Length > 1 && edits.Select(StepAside).Concat(edits.Select(edit => Named(account, edit)))
                .All(edit => plan.Add(edit) is null);
        });
        if (isDone)
        {
            var after = await writer.OpenAsync();
            Array.ForEach(valid, write => write.Report(after, isDone));
        }

        static FolderEdit StepAside(FolderEdit edit) => new(edit.Folder)
        {
            Name = edit.Parent is null ? null : $"{Guid.NewGuid():N}", SpecialUse = edit.SpecialUse is null ? null : "",
        };

        static FolderEdit Named(MailAccount account, FolderEdit edit) =>
            edit.Parent is null ? edit : edit with { Name = NameOf(account, edit) };
    }

    /// <summary>Returns the Mailbox that has the name and the parent of the edit.</summary>
    public static AccountFolder? FindTarget(MailAccount account, FolderEdit edit)
    {
        var above = account.Find(edit.Parent.GetValueOrDefault()) is { } parent ? $"{parent.Row.Name}/" : "";
        return account.FindByPath(above + NameOf(account, edit));
    }

    public static string? NameOf(MailAccount account, FolderEdit edit) =>
        edit.Name ?? account.Find(edit.Folder.GetValueOrDefault())?.Name;

    /// <param name="fill">Adds the edits to the plan, and returns whether to commit it.</param>
    private static async ValueTask<bool> CommitAsync(
        AccountWriter writer, WriteImpact impact, Func<MailAccount, FolderEditPlan, bool> fill)
    {
        var result = await writer.CommitAsync((account, _) =>
        {
            var plan = MailboxAccess.PlanFolderEdits(account);
            return !fill(account, plan) ? default
                : writer.Call.Request.Access.EditFoldersAsync(account, plan, writer.ConditionOf(account, impact)!);
        });
        return result.Value?.Outcome == ChangeOutcome.Done;
    }

    private FolderEdit? Read(MailAccount account)
    {
        _asked = read(account);
        _denial = null;
        return _asked.Error is null ? _asked.Edit : null;
    }

    /// <summary>Returns false if the write must wait for the next commit.</summary>
    private bool TryAdd(MailAccount account, FolderEditPlan plan)
    {
        if (Read(account) is not { } edit)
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
        var text = $"{_denial?.Text}.";
        var error = _asked.Error ?? _denial?.Code switch
        {
            null when isDone => null,
            null or "LIMIT" => new("overQuota", "The account has too many Mailboxes or subscriptions."),
            "NONEXISTENT" => JmapError.NotFound,
            "NOPERM" => JmapError.Forbidden(text),
            "HASCHILDREN" => new("mailboxHasChild"),
            "INUSE" => new("mailboxHasEmail"),
            "USEATTR" => JmapError.InvalidProperties(text, "role"),
            "ALREADYEXISTS" when FindTarget(after, _asked.Edit!) is { } other =>
                new JmapError("alreadyExists", text).With("existingId", Ids.Of(other.Id)),
            _ => JmapError.InvalidProperties(text, _denial == FolderEditPlan.InvalidParent ? "parentId" : "name"),
        };
        report(after, error, _asked.Edit);
    }
}
