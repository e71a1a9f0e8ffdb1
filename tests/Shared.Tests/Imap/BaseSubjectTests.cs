using MailCluster.Shared.Imap;
using Xunit;

namespace MailCluster.Shared.Tests.Imap;

public sealed class BaseSubjectTests
{
    // The cases follow the steps of RFC 5256 §2.1.
    [Theory]
    [InlineData("lunch", "lunch")]
    [InlineData("Re: lunch", "lunch")]
    [InlineData("RE:Fwd:  fw: lunch", "lunch")]
    [InlineData("re [2] : lunch", "lunch")]
    [InlineData("[staff] [all] Re: [staff] lunch", "lunch")]
    [InlineData("lunch (fwd) (FWD) ", "lunch")]
    [InlineData("Re: [Fwd: Re: lunch]", "lunch")]
    [InlineData("[staff]", "[staff]")]
    [InlineData("[all][staff]", "[staff]")]
    [InlineData("[fwd:]", "")]
    [InlineData("Re:", "")]
    [InlineData("(fwd) lunch", "(fwd) lunch")]
    [InlineData("Reply: lunch", "Reply: lunch")]
    [InlineData("[open", "[open")]
    [InlineData("", "")]
    public void A_subject_is_sorted_without_reply_prefixes(string subject, string expected) =>
        Assert.Equal(expected, BaseSubject.Of(subject));

    // A quadratic algorithm would take hours for this.
    [Theory]
    [InlineData("[a]", "")]
    [InlineData("[a] re:", "")]
    [InlineData("[fwd:", "]")]
    [InlineData("re ", ": ")]
    [InlineData("", " (fwd)")]
    public void A_subject_of_a_million_letters_is_read_as_a_short_one(string before, string after)
    {
        var times = 1_000_000 / (before.Length + after.Length);
        var subject = string.Concat(Enumerable.Repeat(before, times)) + "lunch"
            + string.Concat(Enumerable.Repeat(after, times));
        Assert.Equal(before == "re " ? subject.Trim() : "lunch", BaseSubject.Of(subject));
    }
}
