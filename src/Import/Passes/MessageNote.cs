using System.Globalization;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Migration.MailUploads;
using static System.FormattableString;

namespace MailCluster.Import.Passes;

/// <summary>The stored state of a message at the last import pass, used to tell which side has changed it.</summary>
/// <param name="Source">A digest of the source's name. A mailbox can get mail from several sources.</param>
/// <param name="Folder">The folder here that the message was put into.</param>
/// <param name="Flags">A digest of the flags and keywords that both sides had.</param>
/// <param name="Hint">A digest of what the source's listing shows. Only equal hints are worth a closer look.</param>
/// <param name="Identity">See <see cref="IMessageSource.IdentityOf"/>.</param>
internal sealed record MessageNote(string Source, int Folder, string Flags, string Hint, string? Identity)
{
    /// <summary>True for a message in the inbox that Dovecot had not yet given a UID and a POP3 unique-id.</summary>
    public bool IsUnnumbered { get; init; }

    /// <summary>True for a message that was here before, and came from elsewhere. --mirror never deletes it.</summary>
    public bool IsBorrowed { get; init; }

    /// <summary>Tells apart copies that share a body and a folder. It is 0 for a message that was uploaded.</summary>
    public long Number { get; init; }

    public static MessageNote? Parse(string? text) =>
        text?.Split(' ') is ["m", var source, var number, var flags, var hint, var identity, .. var more]
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var folder)
            ? new(source, folder, flags, hint, identity == "-" ? null : identity)
            {
                IsUnnumbered = more.Contains("u"),
                IsBorrowed = more.Contains("b"),
                Number = long.TryParse(more.LastOrDefault(), CultureInfo.InvariantCulture, out var copy) ? copy : 0,
            }
            : null;

    public static string FlagsOf(SourceMessage message) =>
        FlagsOf(UploadHeaders.Write(message.Origin.Flags), message.Keywords);

    public static string FlagsOf(MarkedMessage message) => FlagsOf(message.Flags, message.Keywords);

    /// <summary>The time of a file is left out, because copying can change it.</summary>
    public static string HintOf(IMessageSource source, SourceMessage message) =>
        HintOf(message.Octets, source.IsRemote ? message.Origin.InternalDate.ToUnixTimeSeconds() : 0);

    public static string HintOf(long octets, long date) => SourceKey.Short(Invariant($"{octets} {date}"));

    public override string ToString() =>
        Invariant($"m {Source} {Folder} {Flags} {Hint} {Identity ?? "-"}{(IsUnnumbered ? " u" : "")}")
        + (IsBorrowed ? " b" : "") + (Number == 0 ? "" : Invariant($" {Number}"));

    private static string FlagsOf(string flags, IEnumerable<string> keywords) => SourceKey.Short(
        $"{flags}\n{string.Join(' ', keywords.Select(static name => name.ToUpperInvariant()).Distinct().Order(StringComparer.Ordinal))}");
}
