using System.Text.Json;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Filters.Sieve;

namespace MailCluster.Import;

/// <summary>A Sieve script of another server.</summary>
/// <param name="Read">
/// Returns its bytes, or throws a <see cref="CommandException"/> that says why they cannot be read.
/// </param>
internal sealed record SourceScript(string Name, bool IsActive, Func<byte[]> Read);

/// <param name="IsComplete">False if the user may have other scripts, so that none counts as deleted.</param>
internal sealed record SourceScripts(IReadOnlyList<SourceScript> Items, bool IsComplete = true);

/// <summary>Finds Sieve scripts on disk.</summary>
internal static class ScriptFiles
{
    private const string ActiveLink = ".dovecot.sieve";
    private const string Extension = ".sieve";

    /// <summary>Finds the scripts that belong to a Maildir. Dovecot keeps them in the user's home.</summary>
    public static SourceScripts BesideMaildir(string maildir)
    {
        var homes = MaildirPaths.HomesOf(maildir);
        var found = homes.Select(InHome).FirstOrDefault(static scripts => scripts.Count > 0) ?? [];
        return new(found, found.Count > 0 || homes.Exists(static home => Path.Exists(Path.Combine(home, "sieve"))));
    }

    /// <param name="path">A home, a directory of scripts, or one script, which is then the active one.</param>
    /// <exception cref="SourceFault">The path does not exist.</exception>
    public static List<SourceScript> At(string path)
    {
        if (!Directory.Exists(path))
        {
            return File.Exists(path) ? [Of(path, isActive: true)] : throw new SourceFault($"{path} does not exist.");
        }

        var directory = new DirectoryInfo(Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)));
        var own = InDirectory(directory, LinkIn(path) ?? LinkIn(directory.Parent?.FullName ?? path));
        return InHome(path) is [_, ..] found && !own.Exists(static script => script.IsActive) ? found : own;
    }

    /// <summary>Reads a directory that "mailcluster export" wrote.</summary>
    /// <exception cref="SourceFault">Its list is damaged.</exception>
    public static List<SourceScript> OfExport(string directory)
    {
        var list = Path.Combine(directory, ScriptExport.List);
        try
        {
            return !File.Exists(list) ? [] :
            [
                .. (JsonSerializer.Deserialize(File.ReadAllText(list), SieveJson.Default.ExportedScriptArray) ?? [])
                    .Select(entry => entry is { Name: not null, File: not null }
                        ? Of(Path.Combine(directory, Path.GetFileName(entry.File)), entry.Active)
                            with { Name = entry.Name }
                        : throw new JsonException()),
            ];
        }
        catch (JsonException)
        {
            throw new SourceFault($"{list} is damaged.");
        }
    }

    /// <summary>The default of Dovecot is "sieve = file:~/sieve;active=~/.dovecot.sieve".</summary>
    private static List<SourceScript> InHome(string home)
    {
        var (active, link) = (new FileInfo(Path.Combine(home, ActiveLink)), LinkIn(home));

        // A link may be absolute, and so lead to the old server. Only the names in it are used.
        var scripts = ((string?[])[Path.GetFileName(Path.GetDirectoryName(link)), "sieve"])
            .Where(static name => name is not (null or "" or ".."))
            .Select(name => InDirectory(new(Path.Combine(home, name!)), link))
            .FirstOrDefault(static found => found.Count > 0) ?? [];
        if (link is not null && !scripts.Exists(static script => script.IsActive))
        {
            var missing = Unreadable(link, $"{active} leads to {link}, which is not among the user's scripts.");
            return [.. scripts, missing with { IsActive = true }];
        }

        if (link is not null || !active.Exists)
        {
            return scripts;
        }

        // A copy of the home may have replaced the link with the file that it named.
        var same = scripts.FindIndex(
            script => HaveSameBytes(active, new(Path.Combine(home, "sieve", script.Name + Extension))));
        if (same >= 0)
        {
            scripts[same] = scripts[same] with { IsActive = true };
            return scripts;
        }

        var isNameInUse = scripts.Exists(static script => script.Name == "dovecot");
        return [.. scripts, Of(
            active.FullName, isActive: true) with { Name = isNameInUse ? "dovecot.orig" : "dovecot" }];
    }

    private static bool HaveSameBytes(FileInfo one, FileInfo other) =>
        other.Exists && one.Length == other.Length && one.Length is > 0 and <= Shared.Sieve.SieveLimits.ScriptBytes
        && File.ReadAllBytes(one.FullName).AsSpan().SequenceEqual(File.ReadAllBytes(other.FullName));

    private static string? LinkIn(string home) => new FileInfo(Path.Combine(home, ActiveLink)).LinkTarget;

    /// <summary>Links are not followed, because a user could point one at another user's scripts.</summary>
    private static List<SourceScript> InDirectory(DirectoryInfo directory, string? link) =>
        directory.LinkTarget is not null ? [Unreadable("*", $"{directory} is a link, which is not followed.")]
        : !directory.Exists ? [] :
        [
            .. directory.EnumerateFiles("*" + Extension)
                .Where(static file => file.Name != ActiveLink)
                .OrderBy(static file => file.Name, StringComparer.Ordinal)
                .Select(file => file.LinkTarget is null ? Of(file.FullName, file.Name == Path.GetFileName(link))
                    : Unreadable(file.Name, $"{file} is a link, which is not followed.")),
        ];

    private static SourceScript Unreadable(string file, string reason) =>
        Of(file, isActive: false) with { Read = () => throw new CommandException(ExitCode.NoInput, reason) };

    /// <summary>A pipe or a device has the length 0, and opening it could block.</summary>
    private static SourceScript Of(string file, bool isActive) => new(
        Path.GetFileNameWithoutExtension(file) is { Length: > 0 } name ? name : "main", isActive,
        () => new FileInfo(file) is { Exists: true, LinkTarget: null, Length: 0 }
            ? throw new CommandException(ExitCode.NoInput, "The script is empty.") : SieveCommand.ReadScript(file));
}
