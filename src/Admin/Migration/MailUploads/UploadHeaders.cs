using System.Buffers;
using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.AspNetCore.WebUtilities;

namespace MailCluster.Admin.Migration.MailUploads;

/// <summary>The MIME part headers of one uploaded message.</summary>
internal sealed record UploadHeaders(string Key, MessageOrigin Origin, ImportPlace? Place, string? Note)
{
    /// <summary>1 to 64 characters 0x21 to 0x7E that name the message at its source. Required.</summary>
    public const string IdempotencyKey = "Idempotency-Key";

    /// <summary>A date and time of RFC 3339. Required.</summary>
    public const string InternalDate = "Internal-Date";

    /// <summary>The message's POP3 unique-id on the other server (RFC 1939 §7).</summary>
    public const string UniqueId = "Unique-Id";

    /// <summary>System flags (RFC 9051 §2.3.2) without the backslash, separated by spaces.</summary>
    public const string Flags = "Flags";

    /// <summary>The number of the target folder; the default is INBOX. The headers below require it.</summary>
    public const string Folder = "Folder";

    /// <summary>The UIDVALIDITY of the source folder.</summary>
    public const string UidValidity = "Uid-Validity";

    /// <summary>UID that the message has in that folder.</summary>
    public const string Uid = "Uid";

    /// <summary>IMAP keywords (RFC 9051 §2.3.2), separated by spaces.</summary>
    public const string Keywords = "Keywords";

    /// <summary>Up to 200 characters 0x20 to 0x7E that are stored with the key, for a later pass.</summary>
    public const string SourceNote = "Source-Note";

    private const int KeyLengthMax = 64;
    private const int NoteLengthMax = 200;

    /// <summary>The characters allowed in a "flag-keyword" (RFC 9051 §9).</summary>
    private static readonly SearchValues<char> KeywordText = SearchValues.Create(
        [.. Enumerable.Range('!', '~' - '!' + 1).Select(static code => (char)code).Except("(){%*\"\\]")]);

    /// <summary>Returns null if the headers are invalid. The fault then says why.</summary>
    public static UploadHeaders? Read(MultipartSection part, out string fault)
    {
        var key = Of(part, IdempotencyKey);
        var uniqueId = Of(part, UniqueId);
        fault = "";
        if (!IsKey(key))
        {
            fault = $"{IdempotencyKey} must be 1 to {KeyLengthMax} visible characters.";
        }
        else if (uniqueId is not null && !ForeignUniqueId.IsValid(uniqueId))
        {
            fault = $"{UniqueId} must be 1 to {ForeignUniqueId.OctetsMax} visible characters (RFC 1939 §7).";
        }

        if (!DateTimeOffset.TryParse(
            Of(part, InternalDate), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var date))
        {
            fault = $"{InternalDate} must be an RFC 3339 date and time.";
        }

        if (!TryReadFlags(Of(part, Flags) ?? "", out var flags))
        {
            fault = $"{Flags} may contain only seen, answered, flagged, deleted and draft.";
        }

        if (!TryReadPlace(part, out var place))
        {
            fault = $"{Folder}, {UidValidity} and {Uid} must be numbers, and {Keywords} valid IMAP keywords.";
        }

        var note = Of(part, SourceNote);
        if (!IsNote(note))
        {
            fault = $"{SourceNote} must be at most {NoteLengthMax} printable characters.";
        }

        return fault.Length == 0 ? new(key!, new MessageOrigin(date, flags, uniqueId), place, note) : null;
    }

    public static bool IsKey(string? text) =>
        text is { Length: > 0 and <= KeyLengthMax } && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    public static bool IsNote(string? text) =>
        text is null || (text.Length <= NoteLengthMax && !text.AsSpan().ContainsAnyExceptInRange(' ', '~'));

    public static bool IsKeyword(string text) =>
        text.Length is > 0 and <= FolderBook.KeywordLengthMax && !text.AsSpan().ContainsAnyExcept(KeywordText);

    public static string Write(MessageAttributes flags) =>
        flags.ToString().Replace(",", "", StringComparison.Ordinal).ToLowerInvariant();

    private static bool TryReadPlace(MultipartSection part, out ImportPlace? place)
    {
        place = null;
        if (Of(part, Folder) is not { } text)
        {
            return true;
        }

        string[] keywords = (Of(part, Keywords) ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (!TryReadNumber(text, int.MaxValue, out var folder)
            || !TryReadNumber(Of(part, UidValidity) ?? "0", uint.MaxValue, out var uidValidity)
            || !TryReadNumber(Of(part, Uid) ?? "0", ForeignUid.Most, out var uid) || !keywords.All(IsKeyword))
        {
            return false;
        }

        place = new ImportPlace(
            new FolderId((int)folder), new UidValidity(uidValidity), new Uid(uid), [.. keywords]);
        return true;
    }

    private static bool TryReadNumber(string text, uint max, out uint number) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number <= max;

    public static bool TryReadFlags(string text, out MessageAttributes flags)
    {
        flags = MessageAttributes.None;
        foreach (var word in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!char.IsAsciiLetter(word[0]) || !Enum.TryParse<MessageAttributes>(word, true, out var flag))
            {
                return false;
            }

            flags |= flag;
        }

        return true;
    }

    private static string? Of(MultipartSection part, string name) =>
        part.Headers is { } headers && headers.TryGetValue(name, out var value) ? value.ToString() : null;
}
