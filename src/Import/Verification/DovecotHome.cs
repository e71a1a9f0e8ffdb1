using System.Text;
using MailCluster.Admin.Migration.Inventories;
using MailCluster.Shared.Sieve;

namespace MailCluster.Import.Verification;

/// <summary>Reads the Sieve scripts and the IMAP metadata that Dovecot keeps in or beside a Maildir.</summary>
internal sealed class DovecotHome(string maildir, Inventory inventory)
{
    /// <summary>Dovecot stores the server's entries with the inbox, below this name.</summary>
    private const string OfServer = "vendor/vendor.dovecot/pvt/server/";

    /// <param name="guids">The GUID of each folder, or null if its dovecot-uidlist has none.</param>
    public void Read(List<(string? Guid, string Folder)> guids)
    {
        var own = new DirectoryInfo(Path.TrimEndingDirectorySeparator(Path.GetFullPath(maildir)));
        var parent = own.Name.TrimStart('.').ToUpperInvariant() is "MAILDIR" or "MAIL" ? own.Parent?.FullName : null;
        inventory.Scripts = [];
        foreach (var home in new[] { own.FullName, Path.Combine(own.FullName, "home"), parent }.OfType<string>())
        {
            try
            {
                inventory.Scripts = [.. inventory.Scripts.Union(ScriptsIn(home))];
                ReadMetadata(Path.Combine(home, "dovecot-attributes"), guids);
            }
            catch (Exception fault) when (MaildirTree.IsFileFault(fault))
            {
                inventory.AddUnreadable("directory", home, fault.Message);
            }
        }
    }

    /// <summary>A script that is too large to be here gets a digest that matches none.</summary>
    private static string DigestOf(string file) => MaildirTree.Follow(new(file)).Length > SieveLimits.ScriptBytes ? ""
        : MessageDigester.OfValue(File.ReadAllBytes(file));

    /// <summary>Dovecot's file dictionary escapes control characters with the byte 1.</summary>
    private static string Unescape(string line) => string.Concat(line.Split('\u0001').Select(static (part, index) =>
        index > 0 && part.Length > 0 && "01trn".IndexOf(part[0], StringComparison.Ordinal) is >= 0 and var at
            ? "\0\u0001\t\r\n"[at] + part[1..] : part));

    /// <summary>Dovecot can be told to give the link to the active script another name, such as ".sieve".</summary>
    private string FindActive(string home)
    {
        var usual = Path.Combine(home, ".dovecot.sieve");
        if (Path.Exists(usual) || !Directory.Exists(home))
        {
            return usual;
        }

        var isLink = Directory.GetFiles(home, "*.sieve", new EnumerationOptions { AttributesToSkip = 0 })
            .Order(StringComparer.Ordinal).ToLookup(static file => new FileInfo(file).LinkTarget is not null);
        foreach (var other in isLink[false])
        {
            inventory.AddLeftOut("script", other, "Dovecot does not use this place by default, so it is not imported.");
        }

        return isLink[true].FirstOrDefault(usual);
    }

    private List<InventoryScript> ScriptsIn(string home)
    {
        // The link may be absolute, and so lead to the old server. Its last two levels name the script.
        var active = FindActive(home);
        var link = Directory.Exists(home) ? new FileInfo(active).LinkTarget : null;
        List<InventoryScript> scripts =
        [
            .. from name in new[] { "sieve", Path.GetFileName(Path.GetDirectoryName(link)) }.Distinct()
            where name is not (null or "..") && Directory.Exists($"{home}/{name}")
            from file in Directory.GetFiles($"{home}/{name}", "*.sieve").Order(StringComparer.Ordinal)
            where Path.GetFileName(file) != ".dovecot.sieve" && MaildirTree.HasContent(file)
            select new InventoryScript(
                Path.GetFileNameWithoutExtension(file), DigestOf(file),
                Path.GetFileName(file) == Path.GetFileName(link)),
        ];
        if (scripts.Exists(static script => script.IsActive))
        {
            return scripts;
        }

        if (MaildirTree.HasContent(active))
        {
            var digest = DigestOf(active);
            var same = scripts.Find(script => script.Digest == digest)?.Name
                ?? (scripts.Exists(static script => script.Name == "dovecot") ? "dovecot.orig" : "dovecot");
            return [.. scripts.Where(script => script.Name != same), new(same, digest, IsActive: true)];
        }

        if (link is not null && !MaildirTree.Follow(new(active)).Exists)
        {
            inventory.AddUnreadable("script", active, $"It leads to {link}, which cannot be reached.");
        }

        return scripts;
    }

    private void ReadMetadata(string file, List<(string? Guid, string Folder)> guids)
    {
        inventory.ShowsMetadata |= File.Exists(file);
        var lines = MaildirTree.HasContent(file) ? File.ReadAllText(file, Encoding.Latin1).Split('\n') : [];
        foreach (var pair in lines.Chunk(2).Where(static pair => pair.Length == 2))
        {
            if (Unescape(pair[0]).Split('/', 3) is not [("priv" or "shared") and var scope, var guid, var key])
            {
                continue;
            }

            var isOfServer = key.StartsWith(OfServer, StringComparison.Ordinal);
            var name = $"/{(scope == "priv" ? "private" : scope)}/{(isOfServer ? key[OfServer.Length..] : key)}";
            var folder = isOfServer ? "" : guids.Find(each => each.Guid == guid).Folder;
            if (!Inventory.IsUserMetadata(name, isOfServer)
                || key.StartsWith($"{OfServer}sieve/", StringComparison.Ordinal))
            {
                continue;
            }

            if (folder is not null)
            {
                inventory.AddMetadata(folder, name, Encoding.Latin1.GetBytes(Unescape(pair[1])));
            }
            else if (guids.Exists(static each => each.Guid is null))
            {
                // Otherwise the entry is left over from a deleted folder.
                inventory.AddUnreadable("metadata", name, $"No dovecot-uidlist names its folder, {guid}.");
            }
        }
    }
}
