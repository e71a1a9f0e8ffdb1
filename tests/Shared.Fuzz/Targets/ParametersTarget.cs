using System.Text;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Smtp.Grammar;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Fuzz.Targets;

/// <summary>
/// Fuzzes ESMTP parameters (RFC 5321 §4.1.2), their values (RFC 1870, 6152, 6531, 4954, 3461, 6533), domains and
/// address literals.
/// </summary>
public sealed class ParametersTarget : IFuzzTarget
{
    public static string Name => "parameters";

    private const EsmtpExtensions All = EsmtpExtensions.Always | EsmtpExtensions.Auth | EsmtpExtensions.Reports
        | EsmtpExtensions.RequireTls;

    public static void Fuzz(ReadOnlySpan<byte> input)
    {
        var cursor = new AsciiCursor(input);
        var fault = MailParameters.Parse(ref cursor, All, out var parameters);
        Check.That(parameters.Size >= 0, "a size is not negative");
        Check.That(fault != EsmtpParameterFault.None || cursor.IsAtEnd, "all of the line was read");
        cursor = new AsciiCursor(input);
        var none = MailParameters.Parse(ref cursor, EsmtpExtensions.None, out _);
        var isBlank = input.Trim((byte)' ').IsEmpty;
        Check.That(none != EsmtpParameterFault.None || isBlank, "after HELO no parameter is known");
        Check.That(!Domain.IsValid(input) || input.Length <= Domain.OctetsMax, "a domain fits");
        Check.That(
            !AddressLiteral.IsValid(input) || HeloName.Printed(input).Length == input.Length,
            "a literal is told as it is");
        Inspect(parameters.EnvelopeId);
        InspectRecipient(input, isSmtpUtf8: false);
        InspectRecipient(input, isSmtpUtf8: true);
    }

    private static void InspectRecipient(ReadOnlySpan<byte> input, bool isSmtpUtf8)
    {
        var cursor = new AsciiCursor(input);
        if (RcptParameters.Parse(ref cursor, All, isSmtpUtf8, out var parameters) != EsmtpParameterFault.None)
        {
            return;
        }

        Inspect(parameters.OriginalRecipient);
        Check.That(
            parameters.Notify == NotifyOn.Never || (parameters.Notify & NotifyOn.Never) == 0, "NEVER stands alone");
        if (parameters.OriginalRecipient is not { } original)
        {
            return;
        }

        var encoded = Encoding.UTF8.GetBytes(OriginalRecipient.Encode(original, isSmtpUtf8));
        Check.That(isSmtpUtf8 || Ascii.IsValid(encoded), "without SMTPUTF8 the address goes on in US-ASCII");
        Check.That(
            encoded.Length > OriginalRecipient.OctetsMax
                || (OriginalRecipient.TryDecode(encoded, isSmtpUtf8, out var again) && again == original),
            "the next host reads the same address");
    }

    private static void Inspect(string? decoded) =>
        Check.That(decoded is null || !decoded.Any(char.IsControl), "a report gets no control characters");
}
