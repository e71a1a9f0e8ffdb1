using MailCluster.Shared.Sharing;

namespace MailCluster.Admin.Sharing.Groups;

/// <summary>The rules for the name of a group, and the words for <see cref="GroupWriters"/>.</summary>
internal static class GroupText
{
    public const int NameLengthMax = 100;

    public const string NoAddress = "none";

    public const string WritersForms = "anybody, tenant or members";

    public static readonly string NameRule =
        $"A name has 1 to {NameLengthMax} characters, and no @, / or control character. It cannot begin with a "
        + "space, a dot or $, or end with a space.";

    /// <summary>A name is a segment of a URL, and "$name" must not look like an address.</summary>
    public static bool IsName(string name) => name.Length is > 0 and <= NameLengthMax && Clean(name) == name;

    /// <summary>Makes a valid name of a directory's. The result is empty if nothing is left.</summary>
    public static string Clean(string name)
    {
        var (characters, length) = (name.EnumerateRunes().Select(static one => one.ToString()), 0);
        return string.Concat(characters
            .Select(static one => one is "@" or "/" or "\uFFFD" || char.IsControl(one[0]) ? "-" : one)
            .SkipWhile(static one => one is "$" or "." || char.IsWhiteSpace(one[0]))
            .TakeWhile(one => (length += one.Length) <= NameLengthMax)).TrimEnd();
    }

    public static string Name(this GroupWriters writers) => writers switch
    {
        GroupWriters.Tenant => "tenant",
        GroupWriters.Members => "members",
        _ => "anybody",
    };

    public static GroupWriters? ParseWriters(string text) => text.ToUpperInvariant() switch
    {
        "ANYBODY" => GroupWriters.Anybody,
        "TENANT" => GroupWriters.Tenant,
        "MEMBERS" => GroupWriters.Members,
        _ => null,
    };
}
