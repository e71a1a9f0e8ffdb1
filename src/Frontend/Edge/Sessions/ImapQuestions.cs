using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Storage;
using MailCluster.Messages;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Translates the questions of a logged-in IMAP session into calls of its <see cref="MailboxAccess"/>. A question is an
/// effect that needs an answer. <c>Either</c> turns a call's result into that answer: the denial, or else the value.
/// </summary>
internal sealed class ImapQuestions(
    MailboxAccess access, SaslIdentity user, ClientConnection connection, EdgeServices services)
{
    /// <summary>Returns the answer, an <see cref="AccessDenial"/>, or null if the mailbox is gone.</summary>
    /// <exception cref="Actors.Storage.StoreUnavailableException">The store is unavailable.</exception>
    /// <exception cref="Actors.AskFailedException">The owner of the mailbox did not answer.</exception>
    public async ValueTask<object?> AnswerAsync(ImapEffect question) => question switch
    {
        ImapEffect.Refresh refresh => await access.RefreshAsync(refresh.AtLeast).ConfigureAwait(false),
        ImapEffect.ListFolders { Only: { } name } find =>
            (await access.FindAsync(name, find.Needs, find.WillOpen).ConfigureAwait(false)).Either,
        ImapEffect.ListFolders list => await access.ListAsync(list.WithCounts, list.WithShares).ConfigureAwait(false),
        ImapEffect.CountFolder count => (await access.CountAsync(count.Folder).ConfigureAwait(false)).Either,
        ImapEffect.OpenFolder open => await OpenAsync(open).ConfigureAwait(false),
        ImapEffect.ReadFolder read => (await access.ReadAsync(read.Folder, read.Access).ConfigureAwait(false)).Either,
        ImapEffect.FindRemoved find => await access.FindRemovedAsync(find.Since).ConfigureAwait(false),
        ImapEffect.Search or ImapEffect.Sort or ImapEffect.Thread => await SearchAsync(question).ConfigureAwait(false),
        ImapEffect.Question<MailboxChanged> change => (await ChangeAsync(change).ConfigureAwait(false)).Either,
        _ => await DescribeAsync(question).ConfigureAwait(false),
    };

    private async ValueTask<object?> SearchAsync(ImapEffect question)
    {
        using var share = new Actors.Storage.BulkReads(user.Tenant);
        var owner = access.SelectedMailbox;
        var answers = new SearchAnswers(
            services.Imap.Search, services.Store.Tenants, owner, new(services.Time, connection.Gone));
        services.Imap.Uses.Note(owner, question);
        var answer = await answers.AnswerAsync(question).ConfigureAwait(false);
        services.Imap.Uses.Note(owner, question);
        return answer;
    }

    private async ValueTask<object?> DescribeAsync(ImapEffect question) => question switch
    {
        ImapEffect.ShowQuota show => (await access.ShowQuotaAsync(show.Root).ConfigureAwait(false)).Either,
        ImapEffect.ReadAcl read => (await access.ListGrantsAsync(read.Folder).ConfigureAwait(false)).Either,
        ImapEffect.ReadAnnotations read =>
            (await access.ReadAnnotationsAsync(read.Folder).ConfigureAwait(false)).Either,
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    private ValueTask<Permitted<MailboxChanged>> ChangeAsync(ImapEffect question) => question switch
    {
        ImapEffect.Change { Value: MailboxChange.SetFlags or MailboxChange.Remove or MailboxChange.SeeRecent } change =>
            access.ChangeSelectedAsync(change.Value),
        ImapEffect.Change { Value: MailboxChange.Put put } change =>
            access.PutAsync(put, change.Access, change.Route),
        ImapEffect.Change { Value: MailboxChange.Subscribe subscribe } => access.SubscribeAsync(subscribe),
        ImapEffect.Change change => access.ChangeAsync(change.Value, change.Access, !change.InheritsNothing),
        ImapEffect.CreateShared create => access.CreateSharedAsync(create.Name),
        ImapEffect.RenameShared rename => access.RenameSharedAsync(rename.From, rename.To),
        ImapEffect.WriteAnnotations write => access.WriteAnnotationsAsync(write.Folder, write.Entries),
        ImapEffect.WriteAcl write => GrantAsync(write),
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    private async ValueTask<object?> OpenAsync(ImapEffect.OpenFolder open)
    {
        if (access.Open(open.Folder, open.Access, open.IsReadOnly) is { } denial)
        {
            return denial;
        }

        // The check is set before the folder is read, so that a withdrawal from now on finds this session.
        connection.Login!.StillHasAccess = access.CreateSelectionCheck();
        return await access.RefreshAsync(atLeast: default).ConfigureAwait(false);
    }

    /// <summary>Records the change in the audit log, under the same actions as one by the API.</summary>
    private async ValueTask<Permitted<MailboxChanged>> GrantAsync(ImapEffect.WriteAcl write)
    {
        var owner = write.Folder.Access;
        var rights = DescribeRights(write);
        var isRemoval = rights.Length == 0;
        var actor = new AuditActor(user.Address, AuditActor.UserRole, EdgeText.Of(connection.LoginAddress));
        var action = isRemoval ? "share.remove" : "share.add";
        var ownerAddress = owner?.Address ?? user.Address;
        var ownerAccount = owner is null ? user.Account : new(owner.Owner.Value);
        using var audit = new AuditScope(actor, action, user.Tenant, ownerAddress, ownerAccount)
            .Set("folder", null, FolderAccess.OwnName(write.Folder))
            .Set("grantee", null, write.Identifier)
            .Set("rights", null, isRemoval ? null : rights)
            .Set("protocol", null, "IMAP");
        return await access.GrantAsync(write.Folder, write.Identifier, write.Rights).ConfigureAwait(false);
    }

    /// <summary>Formats the rights as SETACL takes them: "lr" replaces, "+lr" adds and "-lr" removes.</summary>
    private static string DescribeRights(ImapEffect.WriteAcl write)
    {
        var (removed, added) = write.Rights;
        var replacesAll = write.Rights.Of(AccessRights.Owner) == added;
        if (replacesAll)
        {
            return RightsText.Format(added);
        }

        return added == AccessRights.None ? $"-{RightsText.Format(removed)}" : $"+{RightsText.Format(added)}";
    }
}
