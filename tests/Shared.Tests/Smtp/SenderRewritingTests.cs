using System.Text;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Shared.Tests.Smtp;

/// <summary>
/// Tests the Sender Rewriting Scheme: SRS0 at the first forwarding server, and SRS1 at all later ones.
/// </summary>
public sealed class SenderRewritingTests
{
    private static readonly DateTimeOffset Now = new(2026, 11, 21, 2, 0, 0, TimeSpan.Zero);

    private static readonly SenderRewriting Ours = With("new", "old");

    [Theory]
    [InlineData("alice@a.test")]
    [InlineData("Alice+tag=x=y@A.test")]
    [InlineData("srs0@a.test")]
    [InlineData("srs2=a=b=c=d@a.test")]
    [InlineData("\"a b\"@a.test")]
    [InlineData("\"a@b\"@a.test")]
    [InlineData("\"quo\\\"te\\\\d\"@a.test")]
    [InlineData("\"\"@a.test")]
    [InlineData("o'neil@[192.0.2.1]")]
    [InlineData("alice@[IPv6:2001:db8::1]")]
    [InlineData("jörg@exämple.test")]
    public void A_rewritten_sender_decodes_to_the_original(string sender)
    {
        var rewritten = Ours.Rewrite(sender, isOurs: false, "b.test", Now);

        Assert.Matches("^\"?SRS0=[A-Z2-7]{6}=[A-Z2-7]{2}=.*@b\\.test$", rewritten);
        Assert.Equal(SenderRewritingFault.None, Ours.Restore(rewritten, Now, out var restored));
        Assert.Equal(sender, restored);
    }

    [Fact]
    public void A_rewritten_sender_has_the_standard_SRS_form()
    {
        var now = DateTimeOffset.UnixEpoch.AddDays(1024 + 33);

        var rewritten = Ours.Rewrite("alice@a.test", isOurs: false, "b.test", now);

        Assert.Equal("SRS0=", rewritten[..5]);
        Assert.Equal("=BB=a.test=alice@b.test", rewritten[11..]);
    }

    [Fact]
    public void Null_and_local_senders_are_not_rewritten()
    {
        Assert.Equal("", Ours.Rewrite("", isOurs: false, "b.test", Now));
        Assert.Equal("alice@b.test", Ours.Rewrite("alice@b.test", isOurs: true, "b.test", Now));
    }

    [Theory]
    [InlineData("SRS1=abc=@x.test")]
    [InlineData("SRS1==@x.test")]
    [InlineData("SRS1=abc==@x.test")]
    public void A_sender_that_only_resembles_a_rewritten_one_is_rewritten_like_any_other(string sender)
    {
        var rewritten = Ours.Rewrite(sender, isOurs: false, "b.test", Now);

        Assert.Equal(SenderRewritingFault.None, Ours.Restore(rewritten, Now, out var restored));
        Assert.Equal(sender, restored);
    }

    [Fact]
    public void Repeated_forwarding_keeps_the_first_and_last_hosts_in_the_address()
    {
        var second = With("second");
        var third = With("third");

        var atFirst = Ours.Rewrite("al@a.test", isOurs: false, "b.test", Now);
        var atSecond = second.Rewrite(atFirst, isOurs: false, "c.test", Now);
        var atThird = third.Rewrite(atSecond, isOurs: false, "d.test", Now);

        Assert.Matches("^SRS1=[A-Z2-7]{6}=b\\.test==[A-Z2-7]{6}=[A-Z2-7]{2}=a\\.test=al@c\\.test$", atSecond);
        Assert.Equal(atSecond[11..].Replace("@c.", "@d.", StringComparison.Ordinal), atThird[11..]);
        Assert.Equal(SenderRewritingFault.None, third.Restore(atThird, Now, out var restored));
        Assert.Equal(atFirst, restored);
        Assert.Equal(SenderRewritingFault.None, Ours.Restore(restored, Now, out restored));
        Assert.Equal("al@a.test", restored);
    }

    [Theory]
    [InlineData("SRS0+ABCD=EF=a.test=al@b.test")]
    [InlineData("srs0-ABCD=EF=a.test=al@b.test")]
    public void The_separator_of_another_host_is_kept(string sender)
    {
        var rewritten = Ours.Rewrite(sender, isOurs: false, "c.test", Now);

        Assert.Contains("=b.test=" + sender[4], rewritten, StringComparison.Ordinal);
        Assert.Equal(SenderRewritingFault.None, Ours.Restore(rewritten, Now, out var restored));
        Assert.Equal(sender, restored, ignoreCase: true);
    }

    [Fact]
    public void A_case_folded_SRS_address_is_still_valid()
    {
        var rewritten = Ours.Rewrite("Alice@A.test", isOurs: false, "b.test", Now);

        Assert.Equal(SenderRewritingFault.None, Ours.Restore(rewritten.ToLowerInvariant(), Now, out var restored));
        Assert.Equal("alice@a.test", restored);
        Assert.Equal(SenderRewritingFault.None, Ours.Restore(rewritten.ToUpperInvariant(), Now, out _));
    }

    [Fact]
    public void An_address_signed_with_an_old_secret_is_valid_until_that_secret_is_removed()
    {
        var rewritten = With("old").Rewrite("alice@a.test", isOurs: false, "b.test", Now);

        Assert.Equal(SenderRewritingFault.None, Ours.Restore(rewritten, Now, out _));
        Assert.Equal(SenderRewritingFault.BadHash, With("new").Restore(rewritten, Now, out var restored));
        Assert.Equal("", restored);
    }

    [Theory]
    [InlineData(-2, SenderRewritingFault.TooOld)]
    [InlineData(-1, SenderRewritingFault.None)]
    [InlineData(0, SenderRewritingFault.None)]
    [InlineData(21, SenderRewritingFault.None)]
    [InlineData(22, SenderRewritingFault.TooOld)]
    [InlineData(1000, SenderRewritingFault.TooOld)]
    public void An_address_is_good_for_21_days(int days, SenderRewritingFault fault)
    {
        var rewritten = Ours.Rewrite("alice@a.test", isOurs: false, "b.test", Now);

        Assert.Equal(fault, Ours.Restore(rewritten, Now.AddDays(days), out _));
    }

    [Theory]
    [InlineData("alice@b.test", SenderRewritingFault.NotRewritten)]
    [InlineData("srs0@b.test", SenderRewritingFault.NotRewritten)]
    [InlineData("", SenderRewritingFault.NotRewritten)]
    [InlineData("SRS0=@b.test", SenderRewritingFault.Malformed)]
    [InlineData("SRS0=ABCDEF=AA=a.test@b.test", SenderRewritingFault.Malformed)]
    [InlineData("SRS0=ABCDE=AA=a.test=alice@b.test", SenderRewritingFault.Malformed)]
    [InlineData("SRS1=ABCDEF=a.test@b.test", SenderRewritingFault.Malformed)]
    [InlineData("SRS0=ABCDEF=AA=a.test=alice@b.test", SenderRewritingFault.BadHash)]
    [InlineData("SRS1=ABCDEF=a.test==x@b.test", SenderRewritingFault.BadHash)]
    public void A_forged_SRS_address_is_refused(string address, SenderRewritingFault fault)
    {
        Assert.Equal(fault, Ours.Restore(address, Now, out var restored));
        Assert.Equal("", restored);
    }

    [Fact]
    public void A_long_sender_is_rewritten_as_long_as_the_address_has_254_octets()
    {
        var longest = new string('l', 254 - "SRS0=HHHHHH=DD=a.test=@b.test".Length) + "@a.test";

        var rewritten = Ours.Rewrite(longest, isOurs: false, "b.test", Now);
        var anonymous = Ours.Rewrite("l" + longest, isOurs: false, "b.test", Now);

        Assert.Equal(SenderRewritingFault.None, Ours.Restore(rewritten, Now, out var restored));
        Assert.Equal(longest, restored);
        Assert.Matches("^SRS0=[A-Z2-7]{6}=[A-Z2-7]{2}@b.test$", anonymous);
        Assert.Equal(SenderRewritingFault.Malformed, Ours.Restore(anonymous, Now, out _));
        Assert.Equal("", Ours.Rewrite("root", isOurs: false, "b.test", Now));
    }

    [Fact]
    public void Any_sender_round_trips_and_tampering_is_detected()
    {
        const int senders = 2000;
        var seed = TestSeed.Get();
        var random = new Random(seed);
        for (var i = 0; i < senders; i++)
        {
            var local = Encoding.Latin1.GetString(Seeds.Octets(random, "aB9=+-. \"\\@srS01"u8, 20));
            var clean = string.Concat(local.Where(c => c is >= ' ' and <= '~'));
            var sender = TraceHeaders.AddressOf(new(clean, "a.test"));
            var rewritten = Ours.Rewrite(sender, isOurs: false, "b.test", Now);
            if (rewritten.Length == 0)
            {
                continue;
            }

            var why = $"seed {seed}, sender {sender}, rewritten {rewritten}";
            Assert.True(Ours.Restore(rewritten, Now, out var restored) == SenderRewritingFault.None, why);
            Assert.True(string.Equals(sender, restored, StringComparison.OrdinalIgnoreCase), why);

            var at = random.Next("\"SRS0=".Length, rewritten.IndexOf("@b.", StringComparison.Ordinal) - 1);
            var other = rewritten[at] == '7' ? '6' : '7';
            var changed = rewritten[..at] + other + rewritten[(at + 1)..];
            Assert.True(Ours.Restore(changed, Now, out _) != SenderRewritingFault.None, $"{why}, changed {changed}");
        }
    }

    [Theory]
    [InlineData("alice@a.test")]
    [InlineData("SRS0=ABCD=EF=a.test=alice@first.test")]
    public void An_address_is_valid_only_in_the_domain_that_forwarded(string sender)
    {
        var local = Ours.Rewrite(sender, isOurs: false, "bücher.test", Now).Split('@')[0];

        Assert.Equal(SenderRewritingFault.None, Ours.Restore($"{local}@XN--BCHER-KVA.test", Now, out _));
        Assert.Equal(SenderRewritingFault.BadHash, Ours.Restore($"{local}@other.test", Now, out _));
    }

    [Fact]
    public void The_address_of_version_0_6_0_is_accepted()
    {
        const string address = "SRS0=UQ3HNN=BB=a.test=alice@b.test";
        var now = DateTimeOffset.UnixEpoch.AddDays(1024 + 33);

        Assert.Equal(SenderRewritingFault.None, Ours.Restore(address, now, out _));
    }

    private static SenderRewriting With(params string[] secrets) =>
        new([.. secrets.Select(x => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(x))]);
}
