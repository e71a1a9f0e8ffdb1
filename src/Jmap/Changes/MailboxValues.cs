using System.Text;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Text;

namespace MailCluster.Jmap.Changes;

/// <summary>Turns the objects and patches of a Mailbox/set into edits of folders (RFC 8621 §2).</summary>
internal static class MailboxValues
{
    private static readonly string[] Settable = ["name", "parentId", "role", "sortOrder", "isSubscribed"];

    public static AccountFolder? Find(MailAccount account, string? id) =>
        Ids.Folder(id) is { } folder ? account.Find(folder) : null;

    public static MailboxPlan ReadCreation(JmapRequest request, MailAccount account, JsonObject value)
    {
        var fields = new JsonFields(value);
        var edit = Read(fields, request, account, old: null);
        return new(fields.CheckProperties(), edit);
    }

    public static MailboxPlan ReadUpdate(JmapRequest request, MailAccount account, string id, JsonObject patch)
    {
        if (Find(account, id) is not { } old)
        {
            return new(JmapError.NotFound, Edit: null);
        }

        var current = MailboxFeature.Describe(account, old);
        var patched = JsonPatch.Apply(current, patch);
        if (patched.Value is null)
        {
            return new(patched.Error, Edit: null);
        }

        var fields = new JsonFields(patched.Value);
        fields.RequireUnchanged(current, current.Select(static one => one.Key).Except(Settable));
        var edit = Read(fields, request, account, old);
        return new(fields.CheckProperties(), edit);
    }

    public static MailboxPlan ReadDestruction(MailAccount account, string id, bool removesEmails)
    {
        if (Find(account, id) is not { } folder)
        {
            return new(JmapError.NotFound, Edit: null);
        }

        return new(Error: null, new FolderEdit(folder.Id) { Deletes = true, KeepsMessages = !removesEmails });
    }

    /// <summary>Returns an edit with the properties that differ from the present folder.</summary>
    /// <param name="old">The present folder, or null for a creation.</param>
    private static FolderEdit Read(JsonFields fields, JmapRequest request, MailAccount account, AccountFolder? old)
    {
        var name = ReadName(fields, old);
        var parentId = fields.Text("parentId");
        var role = fields.Text("role");
        var parent = Find(account, request.Resolve(parentId ?? ""))?.Id;
        if (parentId is not null && parent is null)
        {
            fields.Refuse("parentId", "must name an existing Mailbox");
        }

        // An empty special use removes the role.
        var use = role is null ? "" : SpecialUses.Assignable.FirstOrDefault(one => RoleOf(one) == role);
        if (use is null && role != old?.Role)
        {
            fields.Refuse("role", $"must be null or one of {string.Join(", ", SpecialUses.Assignable.Select(RoleOf))}");
        }

        var order = fields.Number("sortOrder", 0, int.MaxValue) ?? 0;
        var isSubscribed = fields.Flag("isSubscribed") ?? true;
        var hasNewPath = old is null || name != old.Name || parent != old.Parent;
        return new(old?.Id)
        {
            Name = name == old?.Name ? null : name,
            Parent = hasNewPath ? parent.GetValueOrDefault() : null,
            SpecialUse = role == old?.Role ? null : use,
            SortOrder = order == (old?.SortOrder ?? 0) ? null : (int)order,
            IsSubscribed = isSubscribed == old?.IsSubscribed ? null : isSubscribed,
        };
    }

    /// <summary>Normalizes and checks a new name. The folder's present name is always accepted.</summary>
    private static string ReadName(JsonFields fields, AccountFolder? old)
    {
        var name = fields.RequiredText("name");
        if (name != old?.Name)
        {
            name = Normalize(name);
        }

        if (name != old?.Name && !IsValidName(name))
        {
            fields.Refuse(
                "name", $"must have 1 to {MailboxFeature.MaxSizeMailboxName} bytes, and no control characters");
        }

        return name;
    }

    /// <summary>Returns Net-Unicode (RFC 5198). A name that is far too long is not worth the work.</summary>
    private static string Normalize(string name) =>
        name.Length > FolderName.LengthMax ? name : CompatibilityComposition.NormalizeCanonically(name);

    private static bool IsValidName(string name) =>
        Encoding.UTF8.GetByteCount(name) is > 0 and <= MailboxFeature.MaxSizeMailboxName && !name.Any(char.IsControl);

    /// <summary>Turns a special use such as \Trash into the role "trash".</summary>
    private static string RoleOf(string use) => use[1..].ToLowerInvariant();
}
