namespace MailCluster.Shared.Imap;

/// <summary>An entry of the METADATA extension (RFC 5464 §3.2), with the rules for its name and its limits.</summary>
/// <param name="Name">In lower case, because names are case-insensitive.</param>
/// <param name="Value">Null stands for NIL, which removes the entry.</param>
internal sealed record Annotation(string Name, byte[]? Value)
{
    public const int NameLengthMax = 255;

    /// <summary>RFC 5464 §4.1 requires at least 1,024 bytes.</summary>
    public const int ValueOctetsMax = 16 * 1024;

    /// <summary>The number of entries that one user may have, on all folders and the server together.</summary>
    public const int CountMax = 1000;

    /// <summary>The size of all values of one user. A command reads those of a folder into memory.</summary>
    public const int TotalOctetsMax = 256 * 1024;

    /// <summary>Shows the folder's special-use attribute (RFC 6154 §4).</summary>
    public const string SpecialUse = "/private/specialuse";

    public bool IsShared => Name.StartsWith("/shared/", StringComparison.Ordinal);

    /// <summary>Returns the name in lower case, or null if RFC 5464 §3.2 forbids it.</summary>
    /// <param name="isPrefix">Also accepts a name such as "/private", below which a client lists entries.</param>
    public static string? Normalize(string name, bool isPrefix)
    {
        if (name.Length > NameLengthMax || name.Any(static letter => letter is < ' ' or > '~' or '*' or '%'))
        {
            return null;
        }

        name = name.ToLowerInvariant();
        return name.Split('/') is ["", "private" or "shared", .. var rest] && !rest.Contains("")
            && (isPrefix || rest.Length >= (rest is ["vendor", ..] ? 3 : 1)) ? name : null;
    }

    /// <summary>A shared server entry would be visible to other users, so no user may set one.</summary>
    public static bool IsWritable(string name, bool isOfServer) =>
        isOfServer ? name.StartsWith("/private/", StringComparison.Ordinal) : name != SpecialUse;
}
