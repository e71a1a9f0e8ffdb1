using System.Text;
using MailCluster.Shared.Mime;

namespace MailCluster.Messages;

/// <summary>Decodes the value of a header field to one short line, for the quarantine and the trace.</summary>
internal static class FieldPreview
{
    private const int OctetsMax = 8 * 1024;
    private const int LengthMax = 300;

    public static string Of(ReadOnlySpan<byte> value) => string.Concat(
        EncodedWords.Decode(FieldText.Unfold(value[..Math.Min(value.Length, OctetsMax)])).EnumerateRunes()
            .Take(LengthMax).Select(static rune => Rune.IsControl(rune) ? " " : rune.ToString()));
}
