using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Mailboxes;

/// <summary>The filter and the sort of a Mailbox/query (RFC 8621 §2.3).</summary>
internal sealed class MailboxQuery(JmapCall call, QueryTerms terms)
{
    private readonly bool _sortAsTree = call.Arguments.Flag("sortAsTree") ?? false;
    private readonly bool _filterAsTree = call.Arguments.Flag("filterAsTree") ?? false;

    private readonly Func<AccountFolder, bool> _matches = terms.ReadPredicate(
        ["parentId", "name", "role", "hasAnyRole", "isSubscribed"], fields => ReadCondition(call.Request, fields));

    private readonly Comparer<AccountFolder> _order = terms.ReadComparer<AccountFolder>(
        ("sortOrder", static folder => folder.SortOrder), ("name", static folder => folder.Name));

    public List<AccountFolder> Run(MailAccount account)
    {
        var sorted = account.Folders.Order(_order).ToList();
        var (children, tree) = (sorted.ToLookup(static folder => folder.Parent), new List<AccountFolder>());
        Visit(null);
        return _sortAsTree ? tree : [.. sorted.IntersectBy(tree.Select(static one => one.Id), static one => one.Id)];

        void Visit(FolderId? parent)
        {
            foreach (var folder in children[parent])
            {
                if (_matches(folder))
                {
                    tree.Add(folder);
                }
                else if (_filterAsTree)
                {
                    continue;
                }

                Visit(folder.Id);
            }
        }
    }

    /// <summary>For "parentId" and "role", null is a value to match.</summary>
    private static Func<AccountFolder, bool> ReadCondition(JmapRequest request, JsonFields fields)
    {
        FolderId? parent = fields.Text("parentId") is { } id ? Ids.Folder(request.Resolve(id)) ?? new(0) : null;
        var (name, role) = (fields.Text("name") ?? "", fields.Text("role"));
        var (hasRole, isSubscribed) = (fields.Flag("hasAnyRole"), fields.Flag("isSubscribed"));
        return folder => (folder.Parent == parent || !fields.Source.ContainsKey("parentId"))
            && (folder.Role == role || !fields.Source.ContainsKey("role"))
            && (hasRole is null || hasRole == folder.Role is not null)
            && (isSubscribed is null || isSubscribed == folder.IsSubscribed)
            && folder.Name.Contains(name, StringComparison.OrdinalIgnoreCase);
    }
}
