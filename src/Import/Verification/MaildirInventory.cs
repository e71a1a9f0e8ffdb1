using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Migration.Inventories;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import.Verification;

/// <summary>Reads a Maildir. It measures each file, because the sizes in file names can be wrong.</summary>
/// <param name="uidlFormat">Dovecot's pop3_uidl_format, or null if the operator has not named it.</param>
internal sealed partial class MaildirInventory(string root, string? uidlFormat) : IInventoryReader
{
    private const string DefaultUidlFormat = "%08Xu%08Xv";

    /// <summary>The present files of a folder by their names without flags, once one of them was renamed.</summary>
    private (InventoryFolder? Folder, ILookup<string, string>? Files) _relisted;

    public Task<Inventory> ListAsync(CancellationToken cancel)
    {
        var inventory = MaildirTree.IsFolder(root) ? new Inventory { LacksUniqueIdFormat = uidlFormat is null }
            : throw new SourceFault($"{root} is not a Maildir, or cannot be read.");
        var (walk, guids) = (new MaildirTree(root, inventory), new List<(string? Guid, string Folder)>());
        walk.Run();
        var subscribed = ReadSubscriptions(inventory);
        foreach (var (below, files) in walk.Folders)
        {
            var path = Path.Combine(root, below);
            var (details, uids) =
                (Lines(inventory, path, ExportNames.FolderDetails), Lines(inventory, path, "dovecot-uidlist"));
            var name = below.Length == 0 ? FolderName.Inbox
                : NameOf(below.StartsWith('.') ? below.Split('.', '/') : below.Split('/'));
            var folder = (below.Length == 0 ? null : OfExport(details, path))
                ?? new(name, path) { SpecialUse = SourceFolder.UseOf(name), IsSubscribed = subscribed?.Contains(name) };
            var head = uids is [var first, ..] ? first.Split(' ') : [];
            folder.UidValidity = NumberOf(Array.Find(head, static field => field.StartsWith('V'))?[1..]);
            folder.UidNext = NumberOf(Array.Find(head, static field => field.StartsWith('N'))?[1..]);
            folder.Acl = ReadAcl(inventory, folder);
            guids.Add((Array.Find(head, static field => field.StartsWith('G'))?[1..], folder.Name));
            var flags = new MaildirFlags(Lines(inventory, path, "dovecot-keywords"), details);
            inventory.Folders.Add(folder);
            inventory.Messages.AddRange(MessagesOf(folder, files, uids, flags));
            if (flags.HasUnknownLetters)
            {
                inventory.AddLeftOut("flags", folder.Name, "dovecot-keywords has no name for some letters.");
            }
        }

        new DovecotHome(root, inventory).Read(guids);
        return Task.FromResult(inventory);
    }

    public async Task DigestAsync(IReadOnlyList<InventoryMessage> messages, bool withContent, CancellationToken cancel)
    {
        foreach (var message in messages)
        {
            try
            {
                if (Locate(message) is { } path)
                {
                    await using var content = MaildirTree.HasContent(path) ? MessageFile.Open(path).Content
                        : throw new SourceFault("The file is empty, or cannot be reached.");
                    message.Digest = await MessageDigester.OfAsync(content, withContent, cancel);
                }
            }
            catch (Exception fault)
                when (fault is SourceFault or InvalidDataException || MaildirTree.IsFileFault(fault))
            {
                message.Fault = fault.Message;
            }
        }
    }

    private static List<ListedRights>? ReadAcl(Inventory inventory, InventoryFolder folder)
    {
        var path = Path.Combine(folder.Path, "dovecot-acl");
        if (!File.Exists(path))
        {
            return null;
        }

        string[] lines;
        try
        {
            lines = ReadLines(path);
        }
        catch (Exception fault) when (MaildirTree.IsFileFault(fault))
        {
            inventory.AddLeftOut("rights", folder.Name, fault.Message);
            return null;
        }

        List<ListedRights> entries = [];
        foreach (var line in lines.Select(static line => line.Trim()).Where(static line => line is [not '#', ..]))
        {
            if (ListedRights.OfLine(line) is not { } entry)
            {
                inventory.AddLeftOut("rights", folder.Name, $"dovecot-acl has the invalid line \"{line}\".");
                return null;
            }

            entries.Add(entry);
        }

        return entries;
    }

    /// <param name="fields">The UID and the further fields of a line of dovecot-uidlist.</param>
    private string UniqueIdOf(string[] fields, uint uidValidity, string file)
    {
        var guid = Array.Find(fields, static field => field is ['G', _, ..])?[1..];
        return Array.Find(fields, static field => field.StartsWith('P'))?[1..] switch
        {
            null => UidlVariable().Replace(uidlFormat ?? DefaultUidlFormat, Expand),
            "" => file,
            var saved => saved,
        };

        string Expand(Match variable)
        {
            var style = (variable.Groups["hex"].Success ? "x" : "d") + variable.Groups["width"].Value;
            return variable.Value[^1] switch
            {
                'u' => NumberOf(fields[0]).ToString(style, CultureInfo.InvariantCulture),
                'v' => uidValidity.ToString(style, CultureInfo.InvariantCulture),
                'f' => file,
                'g' => guid ?? file,
                _ => "%",
            };
        }
    }

    [GeneratedRegex("%(?<width>[0-9]*)(?<hex>X)?[uvfg%]")]
    private static partial Regex UidlVariable();

    private IEnumerable<InventoryMessage> MessagesOf(
        InventoryFolder folder, List<FileInfo> files, string[] uidList, MaildirFlags flags)
    {
        var uids = uidList.Skip(1).Select(static line => line.Split(" :", 2)).Where(static parts => parts.Length == 2)
            .ToLookup(static parts => parts[1].Split(':')[0].TrimEnd(), static parts => parts[0].Split(' '));
        folder.HasPop3Order = uids.Any(static lines => lines.Last().Any(static field => field.StartsWith('O')));

        // Repeated runs of rsync leave one message under several names, which differ in their flags.
        return
            from file in files
            let real = MaildirTree.Follow(file)
            group file by (Name: MaildirFlags.WithoutFlags(file.Name), Size: real.Exists ? real.Length : 0,
                Time: real.Exists ? real.LastWriteTimeUtc.Ticks : 0) into same
            let first = same.First()
            let fields = uids[same.Key.Name].LastOrDefault()
            select new InventoryMessage(
                folder, NumberOf(fields?[0]),
                FormattableString.Invariant($"{folder.Path}/{same.Key.Name} {same.Key.Size} {same.Key.Time}"))
            {
                File = $"{Path.GetFileName(first.DirectoryName)}/{first.Name}",
                Flags = same.Count() == 1 ? flags.Of(first.Name) : null,
                Date = new DateTimeOffset(same.Key.Time, TimeSpan.Zero).ToUnixTimeSeconds(),
                UniqueId = fields is not null && folder.Path == root
                    ? UniqueIdOf(fields, folder.UidValidity, same.Key.Name) : null,
                IsUniqueIdSaved = fields?.Any(static field => field.StartsWith('P')) == true,
                NamedTime = NumberOf(string.Concat(first.Name.TakeWhile(char.IsAsciiDigit))),
            };
    }

    /// <summary>Reads the file that "mailcluster export" adds to a folder. Returns null if there is none.</summary>
    private static InventoryFolder? OfExport(string[] details, string path)
    {
        return ValueOf("name ") is not { } name ? null
            : new(name, path)
            {
                SpecialUse = ValueOf("use "), IsUseDeclared = true, IsSubscribed = ValueOf("subscribed ") != "no",
            };

        string? ValueOf(string key) =>
            Array.Find(details, line => line.StartsWith(key, StringComparison.Ordinal))?[key.Length..];
    }

    private static uint NumberOf(string? text) =>
        uint.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static string[] ReadLines(string path) => MaildirTree.HasContent(path) ? File.ReadAllLines(path) : [];

    private static string[] Lines(Inventory inventory, string directory, string name)
    {
        var path = Path.Combine(directory, name);
        try
        {
            return ReadLines(path);
        }
        catch (Exception fault) when (MaildirTree.IsFileFault(fault))
        {
            inventory.AddUnreadable("file", path, fault.Message);
            return [];
        }
    }

    private static string NameOf(string[] levels) => SourceFolder.NameOf(levels
        .Select(static level => ListEscape().Replace(level, static one => Uri.UnescapeDataString($"%{one.Value[1..]}")))
        .Select(static level => ModifiedUtf7.Decode(level) ?? level));

    [GeneratedRegex(@"\\(2e|2f|5c|7e)")]
    private static partial Regex ListEscape();

    private HashSet<string>? ReadSubscriptions(Inventory inventory)
    {
        var file = Array.Find(["subscriptions", "courierimapsubscribed"], name => File.Exists($"{root}/{name}"));
        return file is null ? null : Lines(inventory, root, file) switch
        {
            ["V\t2", .. var lines] => [.. lines.Select(static line => NameOf(line.Split('\t')))],
            var lines when file == "subscriptions" =>
                [.. lines.SelectMany(static _ => "./", static (line, separator) => NameOf(line.Split(separator)))],
            var lines => [.. lines.Select(static line => NameOf(line.Split('.')[1..]))],
        };
    }

    /// <summary>The old server renames a file when its flags change. Returns null if it was deleted.</summary>
    private string? Locate(InventoryMessage message)
    {
        var path = Path.Combine(message.Folder.Path, message.File!);
        if (File.Exists(path))
        {
            return path;
        }

        var name = MaildirFlags.WithoutFlags(Path.GetFileName(path));
        if (_relisted.Folder != message.Folder || !_relisted.Files![name].All(File.Exists))
        {
            _relisted = (message.Folder, ((string[])["new", "cur"])
                .SelectMany(place => Directory.EnumerateFiles(Path.Combine(message.Folder.Path, place)))
                .ToLookup(static file => MaildirFlags.WithoutFlags(Path.GetFileName(file))));
        }

        return _relisted.Files![name].LastOrDefault();
    }
}
