using System.Collections.Immutable;
using System.Formats.Asn1;
using System.Text;

namespace MailCluster.Remote.Ldap;

internal enum LdapScope
{
    Base = 0,
    Subtree = 2,
}

/// <param name="PageSize">Entries per page, or 0 for a search without pages.</param>
internal sealed record LdapSearch(
    string Base, LdapScope Scope, LdapFilter Filter, ImmutableArray<string> Attributes, int PageSize = 0);

/// <summary>Encodes the client's messages (RFC 4511 §4).</summary>
internal static class LdapRequests
{
    /// <summary>RFC 2696 §2.</summary>
    public const string PagingControl = "1.2.840.113556.1.4.319";

    private const int Version = 3;

    private static readonly Asn1Tag First = new(TagClass.ContextSpecific, 0);

    private enum Dereference
    {
        Never,
    }

    public static byte[] Bind(int id, string name, string password) => Message(id, writer =>
    {
        using var bind = writer.PushSequence(Tag(LdapOperation.BindRequest));
        writer.WriteInteger(Version);
        writer.WriteOctetString(Encoding.UTF8.GetBytes(name));
        writer.WriteOctetString(Encoding.UTF8.GetBytes(password), First);
    });

    /// <summary>RFC 4511 §4.14.1.</summary>
    public static byte[] StartTls(int id) => Message(id, static writer =>
    {
        using var extended = writer.PushSequence(Tag(LdapOperation.ExtendedRequest));
        writer.WriteOctetString("1.3.6.1.4.1.1466.20037"u8, First);
    });

    public static byte[] Unbind(int id) =>
        Message(id, static writer => writer.WriteNull(Tag(LdapOperation.UnbindRequest)));

    public static byte[] Search(int id, LdapSearch search, ReadOnlyMemory<byte> cookie) => Message(id, writer =>
    {
        using (writer.PushSequence(Tag(LdapOperation.SearchRequest)))
        {
            writer.WriteOctetString(Encoding.UTF8.GetBytes(search.Base));
            writer.WriteEnumeratedValue(search.Scope);
            writer.WriteEnumeratedValue(Dereference.Never);

            // No size limit, no time limit, and values as well as types.
            writer.WriteInteger(0);
            writer.WriteInteger(0);
            writer.WriteBoolean(false);
            writer.WriteEncodedValue(search.Filter.Encoded.Span);
            using var attributes = writer.PushSequence();
            foreach (var attribute in search.Attributes)
            {
                writer.WriteOctetString(Encoding.UTF8.GetBytes(attribute));
            }
        }

        if (search.PageSize > 0)
        {
            // The control is not critical, so a server without paging sends everything at once.
            using var controls = writer.PushSequence(First);
            using var control = writer.PushSequence();
            writer.WriteOctetString(Encoding.ASCII.GetBytes(PagingControl));
            using var value = writer.PushOctetString();
            using var paging = writer.PushSequence();
            writer.WriteInteger(search.PageSize);
            writer.WriteOctetString(cookie.Span);
        }
    });

    private static Asn1Tag Tag(LdapOperation operation) => new(TagClass.Application, (int)operation);

    private static byte[] Message(int id, Action<AsnWriter> write)
    {
        var writer = new AsnWriter(AsnEncodingRules.BER);
        using (writer.PushSequence())
        {
            writer.WriteInteger(id);
            write(writer);
        }

        return writer.Encode();
    }
}
