using System.Globalization;
using MailCluster.Shared;

namespace MailCluster.Jmap.Core;

/// <summary>Writes and reads ids (RFC 8620 §1.2): a letter for the type, and a number.</summary>
internal static class Ids
{
    public static string Of(MailboxId account) => Format('A', account.Value);

    public static string Of(FolderId folder) => Format('F', folder.Value);

    public static string Of(BodyId email) => Format('M', email.Value);

    public static MailboxId? Account(string? id) => Parse('A', id) is { } number ? new(number) : null;

    public static FolderId? Folder(string? id) => Parse('F', id) is { } n and <= int.MaxValue ? new((int)n) : null;

    public static BodyId? Email(string? id) => Parse('M', id) is { } number ? new(number) : null;

    public static string Format(char type, long number) =>
        string.Create(CultureInfo.InvariantCulture, $"{type}{number}");

    /// <summary>Refuses leading zeros, so that an object has only one id.</summary>
    public static long? Parse(char type, string? id) =>
        id is [var first, >= '1' and <= '9', ..] && first == type && char.IsAsciiDigit(id[^1])
        && long.TryParse(id.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    public static bool IsValid(string id) =>
        id.Length is >= 1 and <= 255 && id.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
}
