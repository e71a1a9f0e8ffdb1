using System.Collections.Frozen;
using System.Collections.Immutable;
using MailCluster.Shared.Pop3.Commands;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Pop3;

/// <summary>The table of all POP3 commands, and a good place to start reading. CAPA lists them in this order.</summary>
internal static class Pop3CommandTable
{
    public const string UnknownName = "unknown";
    public const string SaslName = "SASL";

    public static readonly ImmutableArray<Pop3CommandSpec> Rows =
    [
        Top.Spec,
        Uidl.Spec,
        User.Spec,
        Pass.Spec,
        Apop.Spec,
        Auth.Spec,
        Stls.Spec,
        Utf8.Spec,
        Capa.Spec,
        Stat.Spec,
        List.Spec,
        Retr.Spec,
        Dele.Spec,
        Noop.Spec,
        Rset.Spec,
        Quit.Spec,
        Xclient.Spec,
    ];

    private static readonly FrozenDictionary<uint, Pop3CommandSpec> ByKey =
        Rows.Remove(Xclient.Spec).ToFrozenDictionary(row => KeyOf(System.Text.Encoding.ASCII.GetBytes(row.Verb)));

    /// <summary>
    /// Keywords are three or four letters in either case (RFC 1939 §3); UTF8 has a digit (RFC 6856 §2.1). Only
    /// Dovecot's XCLIENT is longer.
    /// </summary>
    public static Pop3CommandSpec? Find(ReadOnlySpan<byte> keyword) =>
        XclientFields.IsVerb(keyword) ? Xclient.Spec : ByKey.GetValueOrDefault(KeyOf(keyword));

    /// <summary>
    /// Packs a keyword into a number, one byte per character in upper case. Returns 0 if it cannot be a keyword.
    /// Clearing the case bit also changes digits, but never turns them into letters.
    /// </summary>
    private static uint KeyOf(ReadOnlySpan<byte> keyword)
    {
        if (keyword.Length is < 3 or > 4)
        {
            return 0;
        }

        uint key = 0;
        foreach (var octet in keyword)
        {
            if (!char.IsAsciiLetterOrDigit((char)octet))
            {
                return 0;
            }

            key = (key << 8) | (octet & 0xDFu);
        }

        return key;
    }
}
