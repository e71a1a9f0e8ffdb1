using System.Globalization;
using MailCluster.Admin.Passes;
using MailCluster.Admin.Uploads;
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

    public static MessageNote? Parse(string? text) =>
        text?.Split(' ') is ["m", var source, var number, var flags, var hint, var identity, .. var more]
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var folder)
            ? new(source, folder, flags, hint, identity == "-" ? null : identity) { IsUnnumbered = more is ["u"] }
            : null;

    public static string FlagsOf(SourceMessage message) =>
        FlagsOf(UploadHeaders.Write(message.Origin.Flags), message.Keywords);

    public static string FlagsOf(MarkedMessage message) => FlagsOf(message.Flags, message.Keywords);

    /// <summary>The time of a file is left out, because copying can change it.</summary>
    public static string HintOf(IMessageSource source, SourceMessage message) => SourceKey.Short(
        Invariant($"{message.Octets} {(source.IsRemote ? message.Origin.InternalDate.ToUnixTimeSeconds() : 0)}"));

    public override string ToString() =>
        Invariant($"m {Source} {Folder} {Flags} {Hint} {Identity ?? "-"}{(IsUnnumbered ? " u" : "")}");

    private static string FlagsOf(string flags, IEnumerable<string> keywords) => SourceKey.Short(
        $"{flags}\n{string.Join(' ', keywords.Select(static name => name.ToUpperInvariant()).Distinct().Order(StringComparer.Ordinal))}");
}
