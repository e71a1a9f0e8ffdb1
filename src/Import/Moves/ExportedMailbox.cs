using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Text;

namespace MailCluster.Import.Moves;

/// <summary>
/// One mailbox in the directory of an export. Updating it downloads only the messages that it does not have yet.
/// </summary>
/// <param name="exported">The address under which the export has the mailbox, which a rename does not change.</param>
internal sealed class ExportedMailbox(string root, string address, string exported)
{
    public string Maildir => Path.Combine(root, PathsOf(exported)[0]);

    private string Mail => PathsOf(address)[0];

    /// <summary>An interruption loses at most local files, which the next update downloads again.</summary>
    public async Task UpdateAsync(AdminClient source, CancellationToken cancellationToken)
    {
        var fresh = Path.Combine(root, "update", Mail);
        var known = Messages(Maildir).DistinctBy(BaseName).ToDictionary(BaseName);
        var knownUpTo = known.Keys.Select(NumberOf).DefaultIfEmpty().Max();
        List<FileInfo> empty;
        for (var attempt = 1; ; attempt++)
        {
            await DownloadAsync(source, fresh, knownUpTo, cancellationToken);
            empty = [.. Messages(Path.Combine(fresh, Mail))
                .Where(file => file.Length == 0 && NumberOf(BaseName(file)) <= knownUpTo)];

            // An export lists one folder after the other, so it can have missed a message with a lower number.
            long[] missing = [.. empty.Select(BaseName).Where(name => !known.ContainsKey(name)).Select(NumberOf)];
            if (missing.Length == 0 || knownUpTo == 0)
            {
                break;
            }

            knownUpTo = attempt < 3 ? Math.Max(missing.Min() - 1, 0) : 0;
        }

        var moved = new Dictionary<string, string>();
        foreach (var file in empty.Where(file => known.ContainsKey(BaseName(file))))
        {
            if (moved.TryAdd(BaseName(file), file.FullName))
            {
                File.Move(known[BaseName(file)].FullName, file.FullName, overwrite: true);
            }
            else
            {
                // The message was moved during the export, and is listed in two folders.
                File.Copy(moved[BaseName(file)], file.FullName, overwrite: true);
            }

            RestoreTime(file.FullName);
        }

        foreach (var (path, downloaded) in PathsOf(exported).Zip(PathsOf(address)))
        {
            Replace(Path.Combine(root, path), Path.Combine(fresh, downloaded));
        }

        Delete(fresh);
    }

    /// <summary>Returns the directories of a user's mail, collections and scripts.</summary>
    private static string[] PathsOf(string user)
    {
        // The address may come from a file of the export, and these directories get replaced.
        var at = user.LastIndexOf('@');
        var (name, domain) = at > 0 && user[0] != '.' && MailAddressText.DomainFault(user[(at + 1)..]) is null
            ? (user[..at], DomainName.Fold(user[(at + 1)..])) : throw new SourceFault($"{user} is not an address.");
        var mail = ExportNames.OfMailbox(name, domain);
        return [mail, ExportNames.OfCollections(name, domain), ScriptExport.OfUser(mail)];
    }

    private static IEnumerable<FileInfo> Messages(string maildir) => !Directory.Exists(maildir) ? []
        : new DirectoryInfo(maildir).EnumerateFiles("*.M*.mailcluster,S=*:2,*", SearchOption.AllDirectories)
            .Where(static file => file.Directory!.Name == "cur");

    private static string BaseName(FileInfo file) => file.Name.Split(':')[0];

    /// <summary>Reads the message number from "TIME.MNUMBER.mailcluster,S=SIZE".</summary>
    private static long NumberOf(string name) =>
        long.TryParse(name.Split('.')[1].TrimStart('M'), CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>The export may have been copied here without its times. Each name has the arrival date too.</summary>
    private static void RestoreTime(string file)
    {
        if (uint.TryParse(Path.GetFileName(file).Split('.')[0], CultureInfo.InvariantCulture, out var seconds)
            && new DateTimeOffset(File.GetLastWriteTimeUtc(file)).ToUnixTimeSeconds() != seconds)
        {
            File.SetLastWriteTimeUtc(file, DateTime.UnixEpoch.AddSeconds(seconds));
        }
    }

    private static void Replace(string path, string fresh)
    {
        Delete(path);
        if (Directory.Exists(fresh))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            Directory.Move(fresh, path);
        }
    }

    private static void Delete(string path)
    {
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
    }

    private async Task DownloadAsync(
        AdminClient source, string path, long knownUpTo, CancellationToken cancellationToken)
    {
        Delete(path);
        var query = new UrlQuery($"mailboxes/{AdminClient.Escape(address)}/export")
            .Add("knownUpTo", knownUpTo.ToString(CultureInfo.InvariantCulture));
        using var answer = await source.DownloadAsync(query, cancellationToken);
        await using var archive = await answer.Content.ReadAsStreamAsync(cancellationToken);
        await new ExportDirectory(path).UnpackAsync(archive, static _ => { }, cancellationToken);
    }
}
