using System.Globalization;
using System.Text;
using MailCluster.Admin.Migration.Inventories;

namespace MailCluster.Import.Verification;

/// <summary>
/// Keeps the digests of one mailbox from one command to the next, so that the last comparison reads only new messages.
/// It never says which messages exist. A missing or damaged file therefore costs only time.
/// </summary>
/// <param name="identity">Names the mailbox and its source.</param>
internal sealed class DigestCache(string directory, string identity)
{
    private const string Extension = ".move-digests";

    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(90);

    private readonly string _file = Path.Combine(directory, KeyOf(identity) + Extension);
    private Dictionary<string, MessageDigest> _digests = [];

    public static string DefaultDirectory => Path.Combine(
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } cache ? cache : Path.Combine(
            Environment.GetFolderPath(
                Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify),
            ".cache"),
        "mailcluster", "moves");

    /// <summary>Deletes the files of moves that were never finished.</summary>
    public static void Expire(string directory, DateTimeOffset now) => Try(() =>
    {
        foreach (var file in new DirectoryInfo(directory).EnumerateFiles($"*{Extension}")
            .Where(file => now - file.LastWriteTimeUtc > Lifetime))
        {
            file.Delete();
        }
    });

    public void Load() => Try(() =>
    {
        foreach (var line in _digests.Count > 0 ? [] : File.ReadLines(_file))
        {
            // The last field shows that the line was written completely.
            if (line.Split(' ') is [var key, var header, var size, var content, "."]
                && long.TryParse(size, CultureInfo.InvariantCulture, out var octets))
            {
                _digests[key] = new(header, octets, content.Length > 0 ? content : null);
            }
        }
    });

    public MessageDigest? Find(InventoryMessage message, bool isHere) =>
        _digests.GetValueOrDefault(KeyOf(message, isHere));

    /// <summary>Replaces the digests in memory with those of these listings.</summary>
    public void Keep(Inventory source, Inventory here)
    {
        _digests = [];
        foreach (var side in (Inventory[])[source, here])
        {
            foreach (var message in side.Messages.Where(static message => message.Digest is not null))
            {
                _digests[KeyOf(message, side == here)] = message.Digest!;
            }
        }
    }

    /// <returns>Why the file cannot be written, or null.</returns>
    public string? Save() => Try(() =>
    {
        Directory.CreateDirectory(directory, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        File.Delete(_file);
        using var writer = new StreamWriter(new FileStream(_file, FileMode.CreateNew));
        foreach (var (key, digest) in _digests)
        {
            writer.WriteLine(FormattableString.Invariant($"{key} {digest.Header} {digest.Octets} {digest.Content} ."));
        }
    });

    public void Delete() => Try(() => File.Delete(_file));

    private static string KeyOf(InventoryMessage message, bool isHere) => KeyOf($"{isHere} {message.Version}");

    private static string KeyOf(string text) => MessageDigester.OfValue(Encoding.UTF8.GetBytes(text));

    private static string? Try(Action work)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return fault.Message;
        }
    }
}
