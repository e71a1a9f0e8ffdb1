using System.Diagnostics.CodeAnalysis;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Smtp;

namespace MailCluster.Storage;

/// <summary>Converts the values of a queued message to and from their stored form, on both engines.</summary>
internal static class SpoolText
{
    private static readonly (NotifyOn On, string Text)[] s_notify =
    [
        (NotifyOn.Never, "NEVER"), (NotifyOn.Success, "SUCCESS"), (NotifyOn.Failure, "FAILURE"),
        (NotifyOn.Delay, "DELAY"),
    ];

    /// <summary>The largest timestamp means "never", so that such rows sort last in the index.</summary>
    public static readonly long Never = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    public static long Due(DateTimeOffset? nextAttempt) => nextAttempt?.ToUnixTimeMilliseconds() ?? Never;

    /// <summary>Returns the BODY= value as spelled in RFC 6152 §2 and RFC 3030 §3.</summary>
    public static string BodyType(SmtpBodyKind body) => body switch
    {
        SmtpBodyKind.EightBitMime => "8BITMIME",
        SmtpBodyKind.BinaryMime => "BINARYMIME",
        _ => "7BIT",
    };

    public static SmtpBodyKind BodyKind(string text) => text switch
    {
        "8BITMIME" => SmtpBodyKind.EightBitMime,
        "BINARYMIME" => SmtpBodyKind.BinaryMime,
        _ => SmtpBodyKind.SevenBit,
    };

    /// <summary>Returns the NOTIFY= value (RFC 3461 §4.1), or null if the client gave none.</summary>
    public static string? Notify(NotifyOn notify) => notify == NotifyOn.None
        ? null : string.Join(',', s_notify.Where(value => (notify & value.On) != 0).Select(static value => value.Text));

    /// <summary>Returns the RET= value (RFC 3461 §4.3), or null if the client gave none.</summary>
    public static string? Return(ReturnedPart part) => part switch
    {
        ReturnedPart.Full => "FULL",
        ReturnedPart.Headers => "HDRS",
        _ => null,
    };

    public static ReportWishes ReadDsnOptions(
        string? notify, string? originalRecipient, string? returned, string? envelopeId) =>
        notify is null && originalRecipient is null && returned is null && envelopeId is null
        ? ReportWishes.None
        : new(
            s_notify.Where(value => notify?.Split(',').Contains(value.Text) == true)
                .Aggregate(NotifyOn.None, static (all, value) => all | value.On),
            originalRecipient,
            returned switch
            {
                "FULL" => ReturnedPart.Full,
                "HDRS" => ReturnedPart.Headers,
                _ => ReturnedPart.Unsaid,
            },
            envelopeId);

    /// <summary>Writes a line for each recipient, with its address, NOTIFY= and ORCPT= in percent-encoding.</summary>
    public static string? Others(IReadOnlyList<OtherRecipient>? others) => others is null ? null : string.Join(
        '\n',
        others.Select(static other => string.Join(
            ' ', Uri.EscapeDataString(other.Address), Notify(other.Notify),
            Uri.EscapeDataString(other.Original ?? ""), Uri.EscapeDataString(other.AliasTarget ?? ""))));

    public static OtherRecipient[]? Others(string? text) => text?.Split('\n')
        .Select(static line => Array.ConvertAll(line.Split(' '), Uri.UnescapeDataString))
        .Select(static parts => new OtherRecipient(
            parts[0], ReadDsnOptions(parts[1], null, null, null).Notify, parts[2].Length == 0 ? null : parts[2])
        {
            AliasTarget = parts is [_, _, _, { Length: > 0 } target, ..] ? target : null,
        }).ToArray();

    /// <summary>
    /// Replaces NUL characters in text from a remote server or client. PostgreSQL cannot store them ("Character Types",
    /// §8.3), and most SQLite functions treat them as the end of the text.
    /// </summary>
    [return: NotNullIfNotNull(nameof(text))]
    public static string? Storable(string? text) => text?.Replace('\0', '\uFFFD');
}
