using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>A folder that a mailbox should have.</summary>
/// <param name="SpecialUse">One of <see cref="SpecialUses.Assignable"/>; anything else is ignored.</param>
internal sealed record RequestedFolder(string Name, string? SpecialUse, bool IsSubscribed = true);

/// <summary>
/// The next step that gives a mailbox the requested folders and one folder for each special use (RFC 6154 §2). Renames
/// come first, in a plan of their own; the caller applies a plan and asks again until one is empty.
/// </summary>
/// <param name="Subscriptions">Names to subscribe to, before the folders are created or renamed.</param>
internal sealed record FolderPlan(
    ImmutableArray<(FolderRow Folder, string Name)> Renames, ImmutableArray<NewFolder> Creations,
    ImmutableArray<string> Subscriptions)
{
    public bool IsEmpty => Renames.IsEmpty && Creations.IsEmpty;

    /// <summary>
    /// Plans an import. When the old server calls a special folder differently, ours takes the old name if it never had
    /// a message, so that clients find their folder and its UIDs again.
    /// </summary>
    /// <param name="merges">
    /// The caller puts the old folder's messages into ours when ours is in use, so the old name is not created.
    /// </param>
    public static FolderPlan ForImport(MailboxFolders existing, IEnumerable<RequestedFolder> requested, bool merges)
    {
        List<RequestedFolder> wanted =
            [.. requested.Select(static folder => folder with { Name = FolderName.Normalize(folder.Name) })];
        var renames = ImmutableArray.CreateBuilder<(FolderRow Folder, string Name)>();
        foreach (var use in SpecialUses.All)
        {
            var ours = existing.Folders.FirstOrDefault(folder => IsFor(folder, use));
            var theirs = wanted.Find(folder => folder.SpecialUse == use && folder.Name == ours?.Name)
                ?? wanted.Find(folder => folder.SpecialUse == use);
            if (ours is null || theirs is null || existing.Find(theirs.Name) is not null)
            {
                continue;
            }

            var isUnused = ours.UidNext.Value == 1;
            var isTaken = wanted.Exists(folder => folder.Name == ours.Name);

            // Subfolders need their parent under its old name.
            var isParent = wanted.Exists(folder => FolderName.IsBelow(folder.Name, theirs.Name));
            var canRename = !existing.Folders.Any(folder => FolderName.IsBelow(folder.Name, ours.Name))
                && !renames.Any(rename => rename.Name == theirs.Name);
            if (canRename && (isUnused || (merges && isParent && !isTaken)))
            {
                renames.Add((ours, theirs.Name));
            }
            else if (merges && !isTaken)
            {
                wanted.Remove(theirs);
            }
        }

        return renames.Count > 0
            ? new(renames.ToImmutable(), [], [.. renames.Select(static rename => rename.Name)])
            : Create(existing, wanted, existing.IsNew || wanted.Count > 0 ? SpecialUses.All : []);
    }

    /// <summary>Plans a junk folder if there is none. A new mailbox gets all its special folders.</summary>
    public static FolderPlan ForJunk(MailboxFolders existing) => ForUse(existing, SpecialUses.Junk);

    /// <summary>Like <see cref="ForJunk"/>, for any special use.</summary>
    public static FolderPlan ForUse(MailboxFolders existing, string use)
    {
        if (existing.Folders.Any(folder => IsFor(folder, use)))
        {
            return new([], [], []);
        }

        // An ordinary folder may have the usual name.
        var names = existing.Folders.Select(static folder => folder.Name).ToHashSet(StringComparer.Ordinal);
        var name = Enumerable.Range(1, names.Count + 1)
            .Select(number => number == 1 ? use[1..] : $"{use[1..]} {number}")
            .First(candidate => !names.Contains(candidate));
        return Create(existing, [new(name, use)], existing.IsNew ? SpecialUses.All : []);
    }

    public static bool IsFor(FolderRow folder, string use) =>
        string.Equals(folder.SpecialUse, use, StringComparison.OrdinalIgnoreCase);

    /// <param name="completed">
    /// The special uses that get a folder with the default name if no requested folder has them.
    /// </param>
    private static FolderPlan Create(
        MailboxFolders existing, List<RequestedFolder> wanted, ImmutableArray<string> completed)
    {
        var names = existing.Folders.Select(static row => FolderName.Normalize(row.Name))
            .ToHashSet(StringComparer.Ordinal);
        var openUses = SpecialUses.Assignable
            .Where(use => !existing.Folders.Any(folder => IsFor(folder, use))).ToHashSet();
        var created = new Dictionary<string, (string? Use, bool IsSubscribed)>(StringComparer.Ordinal);

        // If several folders request the same special use, the one with the default name gets it.
        foreach (var folder in wanted.OrderBy(static folder => folder.SpecialUse != $"\\{folder.Name}"))
        {
            if (names.Add(folder.Name))
            {
                created[folder.Name] =
                    (openUses.Remove(folder.SpecialUse ?? "") ? folder.SpecialUse : null, folder.IsSubscribed);
            }
        }

        // A renamed folder may lack its parents too.
        foreach (var parent in wanted.SelectMany(static folder => FolderName.Parents(folder.Name)).Where(names.Add))
        {
            created[parent] = (null, false);
        }

        foreach (var use in completed.Where(openUses.Contains))
        {
            if (names.Add(use[1..]) || (created.TryGetValue(use[1..], out var plain) && plain.Use is null))
            {
                created[use[1..]] = (use, true);
            }
        }

        string[] order = [.. created.Keys.Order(StringComparer.Ordinal)];
        string[] subscribed = [.. order.Where(name => created[name].IsSubscribed)];
        return new(
            [], [.. order.Select(name => new NewFolder(name, created[name].Use))],
            subscribed.Length == 0 ? [] : [FolderName.Inbox, .. subscribed]);
    }
}
