using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Emails;
using MailCluster.Jmap.Queries;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Mailboxes;

/// <summary>The mail capability (RFC 8621 §1.3.1), and the methods that read Mailboxes (§2.1 to §2.4).</summary>
internal sealed class MailboxFeature(EmailComposer composer) : JmapFeature
{
    /// <summary>In bytes. The whole path is limited by <see cref="FolderName.LengthMax"/>.</summary>
    public const int MaxSizeMailboxName = 490;

    private static readonly string[] Counts = ["totalEmails", "unreadEmails", "totalThreads", "unreadThreads"];

    private static readonly string[] Properties =
        ["name", "parentId", "role", "sortOrder", .. Counts, "myRights", "isSubscribed"];

    public override IEnumerable<JmapMethod> Methods =>
    [
        new("Mailbox/get", Capability.Mail, GetAsync),
        new("Mailbox/changes", Capability.Mail, ListChangesAsync),
        new("Mailbox/query", Capability.Mail, QueryAsync),
        new("Mailbox/queryChanges", Capability.Mail, ListQueryChangesAsync),
    ];

    public override IEnumerable<Capability> Capabilities =>
    [
        new(Capability.Mail)
        {
            OfAccount = account => new()
            {
                ["maxMailboxesPerEmail"] = null,
                ["maxMailboxDepth"] = FolderName.LevelsMax,
                ["maxSizeMailboxName"] = MaxSizeMailboxName,
                ["maxSizeAttachmentsPerEmail"] = composer.MaxAttachmentsSize,
                ["emailQuerySortOptions"] = EmailSort.Properties.ToJson(),
                ["mayCreateTopLevelMailbox"] = account.Rights.Has(AccessRights.CreateFolder),
            },
        },
    ];

    public static JsonObject Describe(MailAccount account, AccountFolder folder)
    {
        var (counts, rights) = (account.CountsOf(folder.Id), folder.Rights);
        var mayDelete = folder.Id != Shared.FolderId.Inbox && rights.Has(AccessRights.DeleteFolder);
        return new()
        {
            ["id"] = Ids.Of(folder.Id),
            ["name"] = folder.Name,
            ["parentId"] = folder.Parent is { } parent ? Ids.Of(parent) : null,
            ["role"] = folder.Role,
            ["sortOrder"] = folder.SortOrder,
            ["totalEmails"] = counts.Emails,
            ["unreadEmails"] = counts.UnreadEmails,
            ["totalThreads"] = counts.Threads,
            ["unreadThreads"] = counts.UnreadThreads,
            ["myRights"] = new JsonObject
            {
                ["mayReadItems"] = folder.MayRead,
                ["mayAddItems"] = rights.Has(AccessRights.Insert),
                ["mayRemoveItems"] = rights.Has(AccessRules.Moving),
                ["maySetSeen"] = rights.Has(AccessRights.Seen),
                ["maySetKeywords"] = rights.Has(AccessRights.Write),
                ["mayCreateChild"] = rights.Has(AccessRights.CreateFolder),
                ["mayRename"] = mayDelete,
                ["mayDelete"] = mayDelete,
                ["maySubmit"] = rights.Has(AccessRights.Post),
            },
            ["isSubscribed"] = folder.IsSubscribed,
        };
    }

    private static async ValueTask<MethodResult> GetAsync(JmapCall call)
    {
        const int bytesPerFolder = 2000;
        var get = new GetCall(call, Properties);
        if (get.Check() is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync(withCounts: true);
        IReadOnlyList<AccountFolder> folders = get.Ids is null ? account.Folders
            : [.. get.Ids.Select(id => account.Find(Ids.Folder(id) ?? default)).OfType<AccountFolder>()];
        return call.Request.TryReserve(folders.Count * bytesPerFolder)
            ? get.Respond(account.MailboxState, folders.Select(folder => Describe(account, folder)))
            : JmapError.ResponseTooLarge;
    }

    private static async ValueTask<MethodResult> ListChangesAsync(JmapCall call)
    {
        var asked = new ChangesCall(call);
        if (asked.Check() is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync(withCounts: true);
        if (FolderHistory.Parse(account, asked.SinceState) is not { } history)
        {
            return JmapError.CannotCalculateChanges;
        }

        var changes = history.List(withCounts: true);
        var tags = changes.Count > asked.MaxChanges ? $"{history.OldTag}_{history.NewTag}" : history.NewTag;
        var response = history.Range.Respond(asked, changes, 'F', account, account.MailboxState, $"{tags}_");
        response["updatedProperties"] =
            changes.Count > 0 && history.List(withCounts: false).Count == 0 ? Counts.ToJson() : null;
        return response;
    }

    private static async ValueTask<MethodResult> QueryAsync(JmapCall call)
    {
        var asked = new QueryCall(call);
        var query = new MailboxQuery(call, asked);
        if (asked.Check() is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync(withCounts: true);
        return asked.Respond(QueryState(account), true, query.Run(account), static folder => Ids.Of(folder.Id));
    }

    private static async ValueTask<MethodResult> ListQueryChangesAsync(JmapCall call)
    {
        var asked = new QueryChangesCall(call);
        var query = new MailboxQuery(call, asked);
        if (asked.Check() is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync(withCounts: true);
        if (FolderHistory.Parse(account, asked.SinceQueryState) is not { Range.After: 0 } history)
        {
            return JmapError.CannotCalculateChanges;
        }

        // The call has no standard argument that says whether the query was a tree, so subfolders always count.
        var existed = history.List(withCounts: false).ToDictionary(static one => one.Id, static one => one.Was);
        foreach (var folder in account.Folders.OrderBy(static folder => folder.Row.Name.Length))
        {
            if (folder.Parent is { } parent && existed.ContainsKey(parent.Value))
            {
                _ = existed.TryAdd(folder.Id.Value, true);
            }
        }

        var results = query.Run(account);
        var added = results.Index().Where(one => existed.ContainsKey(one.Item.Id.Value));
        return asked.Respond(
            QueryState(account), results.Count,
            [.. existed.Where(static one => one.Value).Select(static one => Ids.Format('F', one.Key))],
            [.. added.Select(static one => (Ids.Of(one.Item.Id), one.Index))]);
    }

    /// <summary>Unlike the state of the Mailboxes, it does not change with their counts.</summary>
    private static string QueryState(MailAccount account) =>
        $"{account.ReaderTag}_{account.StateAt(account.Latest(static one => Math.Max(one.Changed, one.Gone)))}";

    /// <summary>
    /// A reader's rights and subscriptions have no history. Their tag is in the state, and if it differs, all Mailboxes
    /// count as updated. An intermediate state has the tags of both ends.
    /// </summary>
    private sealed record FolderHistory(MailAccount Account, ChangeRange Range, string OldTag, string NewTag)
    {
        public static FolderHistory? Parse(MailAccount account, string state)
        {
            var floor = account.Latest(static folder => folder.Id == default ? folder.Gone : 0);
            return state.Split('_', 3) is [var old, .. var next, var rest]
                && ChangeRange.Parse(rest, account, floor, account.FolderVersion) is { } range
                ? new(account, range, old, next.FirstOrDefault(account.ReaderTag)) : null;
        }

        public List<Change> List(bool withCounts) =>
        [
            .. from folder in Account.Indexed
               let change = new Change(folder.Id.Value, folder.ExistedAt(Range.Since), folder.ExistedAt(Range.Until))
               let latest = Math.Max(folder.Changed, withCounts ? folder.CountsChanged : 0)
               where change.Id > Range.After
                   && (change.Was != change.Is || (change.Is && (latest > Range.Since || OldTag != NewTag)))
               select change,
        ];
    }
}
