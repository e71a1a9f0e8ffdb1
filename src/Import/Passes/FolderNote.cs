using System.Globalization;
using static System.FormattableString;

namespace MailCluster.Import.Passes;

/// <summary>The stored state of a source folder at the last import pass.</summary>
/// <param name="Key">The key of the mark, which is a digest of the source and the folder's name there.</param>
/// <param name="Folder">The folder here that gets its messages.</param>
/// <param name="IsSubscribed">The subscription at the source.</param>
internal sealed record FolderNote(string Key, string Source, int Folder, uint UidValidity, bool IsSubscribed)
{
    public static string KeyOf(string source, string name) => SourceKey.Of("folder", $"{source}\n{name}");

    public static FolderNote? Parse(string key, string? text) =>
        text?.Split(' ') is ["f", var source, var number, var validity, var subscribed]
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var folder)
        && uint.TryParse(validity, NumberStyles.None, CultureInfo.InvariantCulture, out var uidValidity)
            ? new(key, source, folder, uidValidity, subscribed == "1") : null;

    public bool HadName(string name) => Key == KeyOf(Source, name);

    public override string ToString() => Invariant($"f {Source} {Folder} {UidValidity} {(IsSubscribed ? 1 : 0)}");
}
