using System.Text;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Smtp.Grammar;
using MailCluster.Shared.Wire;
using Xunit;

namespace MailCluster.Shared.Tests.Smtp;

/// <summary>Tests address parsing (RFC 5321 §4.1.2, §4.1.3, §4.5.3.1; RFC 6531 §3.3; RFC 7103 §7.1).</summary>
public sealed class MailPathTests
{
    private static readonly string Label = new('d', 63);
    private static readonly string Longest = Label + "." + Label + "." + Label + "." + Label[..62];
    private static readonly string Verp =
        "bounce+firstname.familyname==a==department.university.test==announce-list==5288513";

    /// <summary>Paths that are valid for both senders and recipients.</summary>
    public static TheoryData<string, string, string?> Valid => new()
    {
        { "<a@b>", "a", "b" },
        { "<a.b+c@d-e.f_g>", "a.b+c", "d-e.f_g" },
        { "<!#$%&'*+-/=?^_`{|}~@x.test>", "!#$%&'*+-/=?^_`{|}~", "x.test" },
        { "<\"a b\"@x>", "a b", "x" },
        { "<\"a\\\"\\\\\"@x>", "a\"\\", "x" },
        { "<\"a@b\"@x>", "a@b", "x" },
        { "<@r:a@b>", "a", "b" },
        { "<@r.test,@[192.0.2.1]:a@b>", "a", "b" },
        { "<a@[192.0.2.1]>", "a", "[192.0.2.1]" },
        { "<a@[IPv6:2001:db8::1]>", "a", "[IPv6:2001:db8::1]" },
        { "<a@[ipv6:::ffff:192.0.2.1]>", "a", "[ipv6:::ffff:192.0.2.1]" },
        { "<jörg@exämple.test>", "jörg", "exämple.test" },
        { "<a@" + Label + ">", "a", Label },
        { "<" + Verp + "@" + Longest + ">", Verp, Longest },
        { "<hana..0511@x>", "hana..0511", "x" },
        { "<.a.@x>", ".a.", "x" },
        { "<OFFICE\\scanner@x>", "OFFICE\\scanner", "x" },
        { "<mailto:a@x>", "mailto:a", "x" },
        { "<a@x.test.>", "a", "x.test" },
        { "< a @ x >", "a", "x" },
        { "<<a@x>>", "a", "x" },
        { "a@x", "a", "x" },
        { "a@x>", "a", "x" },
        { "\"a b\"@x", "a b", "x" },
        { "a@[192.0.2.1]", "a", "[192.0.2.1]" },
    };

    /// <summary>Paths that are valid only for senders.</summary>
    public static TheoryData<string, string, string?> ValidReverse => new()
    {
        { "<>", "", null },
        { "< >", "", null },
        { "<\"\"@x>", "", "x" },
        { "<@x>", "", "x" },
        { "<root>", "root", null },
        { "root", "root", null },
        { "<\"Scan Station\">", "Scan Station", null },
    };

    public static TheoryData<string> Invalid =>
    [
        "", "<", ">", "<a@>", "<a@b", "<<a@b>", "<a b@c>", "<a@.b>", "<a@b..>", "<a@b..c>", "<a@-b>", "<a@b->",
        "<a@b c>", "<a@b@c>", "<\"a@b>", "<\"a\"b@c>", "<\"a\\\"@b>", "<a,b@c>", "<a(b)@c>", "<a;b@c>",
        "<a@[192.0.2.256]>", "<a@[192.0.2]>", "<a@[01.2.3.4]>", "<a@[2001:db8::1]>", "<a@[IPv6:2001:db8:::1]>",
        "<a@[IPv6:fe80::1%1]>", "<a@[x]>", "<a@[", "<@r a@b>", "<@r,:a@b>", "<@:a@b>", "<a\tb@c>", "<\"a\rb\"@c>",
        "<\"a\\\rb\"@c>", "<a\u0085@b>", "<a@\u0085>", "<a@" + Label + "d>",
        "<a@" + string.Join('.', Label, Label, Label, Label, "d") + ">",
    ];

    [Theory]
    [MemberData(nameof(Valid))]
    public void A_valid_path_is_accepted(string text, string local, string? domain)
    {
        var cursor = new AsciiCursor(Encoding.UTF8.GetBytes(text + " SIZE=1"));

        Assert.True(MailPath.TryParseForward(ref cursor, out var path));
        Assert.Equal(new SmtpPath(local, domain), path);
        Assert.Equal(" SIZE=1"u8.ToArray(), cursor.Rest.ToArray());

        cursor = new AsciiCursor(Encoding.UTF8.GetBytes(text));
        Assert.True(MailPath.TryParseReverse(ref cursor, out var sender));
        Assert.Equal(path, sender);
    }

    [Theory]
    [MemberData(nameof(ValidReverse))]
    public void Some_paths_are_valid_as_sender_but_not_as_recipient(string text, string local, string? domain)
    {
        var cursor = new AsciiCursor(Encoding.UTF8.GetBytes(text + " SIZE=1"));
        Assert.True(MailPath.TryParseReverse(ref cursor, out var path));
        Assert.Equal(new SmtpPath(local, domain), path);
        Assert.Equal(" SIZE=1"u8.ToArray(), cursor.Rest.ToArray());
        Assert.Equal(text is "<>" or "< >", path.IsNull);

        cursor = new AsciiCursor(Encoding.UTF8.GetBytes(text));
        Assert.False(MailPath.TryParseForward(ref cursor, out _));
    }

    [Fact]
    public void Longest_path_still_fits_on_a_line_of_the_header()
    {
        var longest = new string('a', 998 - "Return-Path: <@b>".Length - "\"\"".Length);
        var cursor = new AsciiCursor(Encoding.UTF8.GetBytes($"<{longest}@b>"));
        Assert.True(MailPath.TryParseReverse(ref cursor, out _));

        cursor = new AsciiCursor(Encoding.UTF8.GetBytes($"<a{longest}@b>"));
        Assert.False(MailPath.TryParseReverse(ref cursor, out _));

        // A local part that needs quoting becomes longer.
        cursor = new AsciiCursor(Encoding.UTF8.GetBytes($"<{longest.Replace("aaa", "a\\a", StringComparison.Ordinal)}@b>"));
        Assert.False(MailPath.TryParseReverse(ref cursor, out _));
    }

    [Theory]
    [MemberData(nameof(Invalid))]
    public void An_invalid_path_is_refused(string text)
    {
        var cursor = new AsciiCursor(Encoding.UTF8.GetBytes(text));

        Assert.False(MailPath.TryParseForward(ref cursor, out _));

        cursor = new AsciiCursor(Encoding.UTF8.GetBytes(text));
        Assert.False(MailPath.TryParseReverse(ref cursor, out _));
    }

    [Fact]
    public void Malformed_utf8_is_refused()
    {
        byte[][] texts =
        [
            [.. "<"u8, 0xFF, .. "@b>"u8],
            [.. "<a@b"u8, 0xC3, .. ">"u8],
            [.. "<"u8, 0xC0, 0xAF, .. "@b>"u8],
        ];
        foreach (var text in texts)
        {
            var cursor = new AsciiCursor(text);
            Assert.False(MailPath.TryParseForward(ref cursor, out _));
        }
    }

    [Fact]
    public void The_null_path_is_a_reverse_path_only()
    {
        var cursor = new AsciiCursor("<>"u8);
        Assert.True(MailPath.TryParseReverse(ref cursor, out var path));
        Assert.True(path.IsNull);

        cursor = new AsciiCursor("<>"u8);
        Assert.False(MailPath.TryParseForward(ref cursor, out _));
    }

    [Fact]
    public void Postmaster_is_the_only_recipient_without_domain()
    {
        var cursor = new AsciiCursor("<PostMaster>"u8);
        Assert.True(MailPath.TryParseForward(ref cursor, out var path));
        Assert.Equal(new SmtpPath("PostMaster", null), path);

        cursor = new AsciiCursor("<root>"u8);
        Assert.False(MailPath.TryParseForward(ref cursor, out _));
    }
}
