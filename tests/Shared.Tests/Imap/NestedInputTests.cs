using MailCluster.Testing;
using Xunit;

namespace MailCluster.Shared.Tests.Imap;

/// <summary>Long chains are answered. Commands that are too deep or too wide get BAD.</summary>
public sealed class NestedInputTests
{
    private const string TooLarge = "This search has too many keys or levels";

    [Theory]
    [InlineData("(", ")")]
    [InlineData("NOT ", "")]
    [InlineData("(ALL ", ")")]
    [InlineData("OR SEEN ", "")]
    [InlineData("OR ", " SEEN")]
    [InlineData("(OR FROM a@example.test ", ")")]
    [InlineData("(OR ", " (SEEN DRAFT))")]
    [InlineData("OR (HEADER Message-ID <a@example.test>) (", ")")]
    public void Chains_of_one_operator_do_not_count_as_nesting(string open, string close) =>
        AssertFound($"SEARCH {Repeat(open, 5000)}ALL{Repeat(close, 5000)}");

    [Fact]
    public void A_search_has_at_most_1000_levels_of_alternating_operators()
    {
        AssertFound($"SEARCH {Repeat("OR SEEN (ALL ", 499)}ALL{Repeat(")", 499)}");
        AssertBad($"SEARCH {Repeat("OR SEEN (ALL ", 500)}ALL{Repeat(")", 500)}", TooLarge);
        AssertBad($"SEARCH {Repeat("NOT (ALL ", 19_000)}ALL{Repeat(")", 19_000)}", TooLarge);
    }

    [Fact]
    public void A_search_has_at_most_20000_keys_in_all_its_lists_together()
    {
        AssertFound("SEARCH" + Repeat(" (ALL)", 20_000));
        AssertBad("SEARCH" + Repeat(" (ALL)", 20_000) + " ALL", TooLarge);
    }

    [Theory]
    [InlineData("OR ALL")]
    [InlineData("(OR ALL) ALL")]
    [InlineData("ALL)")]
    [InlineData("(ALL")]
    [InlineData("()")]
    [InlineData("ALL NOT")]
    public void An_incomplete_search_is_refused(string program) =>
        AssertBad("SEARCH " + program, "Invalid search criteria");

    [Fact]
    public void Flattening_does_not_change_what_a_random_search_finds()
    {
        var random = new Random(TestSeed.Get(4711));
        for (var round = 0; round < 300; round++)
        {
            var (program, found) = RandomSearch(random, depth: 6);
            var numbers = Enumerable.Range(0, 8).Where(bit => (found >> bit & 1) != 0).Select(bit => $" {bit + 1}");
            Assert.StartsWith(
                $"S: * SEARCH{string.Concat(numbers)}\n", Play("SEARCH " + program, messages: 8),
                StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("SEARCH ")]
    [InlineData("SEARCH RETURN ")]
    [InlineData("SORT (SIZE) UTF-8 ")]
    [InlineData("THREAD REFERENCES UTF-8 ")]
    [InlineData("FETCH 1 ")]
    [InlineData("STORE 1 FLAGS ")]
    [InlineData("STATUS INBOX ")]
    [InlineData("LIST ")]
    [InlineData("SELECT INBOX ")]
    public void Lists_that_open_without_end_are_refused(string start) =>
        Assert.Matches("^S: a BAD [^\n]+\nC: b NOOP\nS: b OK NOOP completed\n$", Play(start + Repeat("(", 500_000)));

    /// <summary>Returns random search criteria, and a bit mask of which of eight messages match them.</summary>
    private static (string Program, int Found) RandomSearch(Random random, int depth)
    {
        if (depth == 0 || random.Next(8) == 0)
        {
            var (first, count) = (random.Next(5), random.Next(1, 5));
            return ($"{first + 1}:{first + count}", ((1 << count) - 1) << first);
        }

        var (one, other) = (RandomSearch(random, depth - 1), RandomSearch(random, depth - 1));
        return random.Next(4) switch
        {
            0 => ($"NOT {one.Program}", ~one.Found),
            1 => ($"({one.Program})", one.Found),
            2 => ($"({one.Program} {other.Program})", one.Found & other.Found),
            _ => ($"OR {one.Program} {other.Program}", one.Found | other.Found),
        };
    }

    private static void AssertFound(string command) =>
        Assert.StartsWith("S: * SEARCH 1\nS: a OK ", Play(command), StringComparison.Ordinal);

    private static void AssertBad(string command, string text) =>
        Assert.Equal($"S: a BAD {text}\nC: b NOOP\nS: b OK NOOP completed\n", Play(command));

    /// <summary>
    /// Sends the command and a NOOP, with no line length limit, and returns the resulting transcript.
    /// </summary>
    private static string Play(string command, int messages = 1)
    {
        var start = $"options: messages={messages} select\nC: a {command}\n";
        var played = TranscriptRunner.Play(start + "C: b NOOP\n", new ImapTranscriptPeer(), TranscriptPlay.Lines);
        Assert.DoesNotContain("Line too long", played, StringComparison.Ordinal);
        return played[start.Length..];
    }

    private static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));
}
