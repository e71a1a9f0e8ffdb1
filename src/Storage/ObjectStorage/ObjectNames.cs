using System.Globalization;
using System.Security.Cryptography;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Names the frames of bodies. A name is never used twice: it has a random part, because body ids are issued again
/// after a restore. It ends in the id of the body or pack, so that the audit finds the row without an index.
/// </summary>
internal static class ObjectNames
{
    public const string DatabasePrefix = "db/";

    public static bool IsInDatabase(string name) => name.StartsWith(DatabasePrefix, StringComparison.Ordinal);

    public static bool IsPack(string name) => name.Contains("-pack-", StringComparison.Ordinal);

    /// <param name="store">The id of the store. Two stores never share a name, even in one bucket.</param>
    public static string PrefixOf(string store) => $"{store}/bodies/";

    public static string InObjectStore(string store, long body) => InObjectStore(store, "", body);

    public static string OfPack(string store, long pack) => InObjectStore(store, "pack-", pack);

    public static string InDatabase(long body) =>
        string.Create(CultureInfo.InvariantCulture, $"{DatabasePrefix}{body:x}-{Random()}");

    /// <summary>Returns the id at the end of an object's name, or 0 if there is none.</summary>
    public static long BodyOf(string name) => long.TryParse(
        name.AsSpan(name.LastIndexOf('-') + 1), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture,
        out var body) ? body : 0;

    /// <summary>Two levels of 256 folders keep the directories of a file system small.</summary>
    private static string InObjectStore(string store, string kind, long id)
    {
        var random = Random();
        return string.Create(
            CultureInfo.InvariantCulture, $"{PrefixOf(store)}{random[..2]}/{random[2..4]}/{random[4..]}-{kind}{id:x}");
    }

    private static string Random() => RandomNumberGenerator.GetHexString(24, lowercase: true);
}
