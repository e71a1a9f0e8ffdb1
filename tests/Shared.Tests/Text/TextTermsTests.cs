using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Shared.Tests.Text;

public sealed class TextTermsTests
{
    private const string Alphabet = "aäBbEeéßıIİſsΣσςµИиЖжçñ 0123.,-\0\n東京都庁にひらがなカタカナ서울시청ａＡ😀𝒳𐐀𐐨";

    [Fact]
    public void The_index_never_rules_out_a_message_that_matches()
    {
        var seed = TestSeed.Get();
        var (random, matches, ruledOut) = (new Random(seed), 0, 0);
        var view = new FolderView(FolderId.Inbox, new(1), new(1), new(1), [], []);
        for (var run = 0; run < 5000; run++)
        {
            var text = new Letter(Words(random), Words(random));
            var key = Key(random, text, depth: random.Next(5));
            var passes = Passes(key.NeededTerms(), text.Header, text.Body);
            var isMatch = key.Matches(view, 0, text);
            Assert.True(passes || !isMatch, $"MAILCLUSTER_SEED={seed}: run {run}");
            Assert.InRange(key.NeededTerms().Alternatives.Sum(terms => terms.Length), 0, TermQuery.TermsMost);
            (matches, ruledOut) = (matches + (isMatch ? 1 : 0), ruledOut + (passes ? 0 : 1));
        }

        Assert.True(matches > 500 && ruledOut > 500, $"MAILCLUSTER_SEED={seed}: {matches} and {ruledOut}");
    }

    [Fact]
    public void Equivalent_letters_produce_the_same_terms()
    {
        var alike = Enumerable.Range(0, char.MaxValue + 1).Select(code => $"{(char)code}ab")
            .GroupBy(text => text, StringComparer.OrdinalIgnoreCase);
        Assert.All(alike, texts => Assert.Single(
            texts.Select(text => TextTerms.Of([text]).FirstOrDefault()).Distinct()));
    }

    [Theory]
    [InlineData("quarterly", "Quarter of the figures, and their sum")]
    [InlineData("大阪", "東京都庁の住所")]
    [InlineData("東京駅", "東京都庁の駅")]
    [InlineData("Größe", "Grosse und Große, aber kein Gros")]
    [InlineData("Москва", "Санкт-Петербург")]
    public void Words_that_are_not_in_a_text_rule_it_out(string word, string text) =>
        Assert.False(Passes(TermQuery.Of(word), text));

    [Theory]
    [InlineData("")]
    [InlineData("ab")]
    [InlineData("東")]
    [InlineData("😀😀")]
    public void Strings_that_are_too_short_rule_nothing_out(string word)
    {
        Assert.True(TermQuery.Of(word).IsAny);
        Assert.True(TermQuery.Of("long").Or(TermQuery.Of(word)).IsAny);
        Assert.False(TermQuery.Of(word).And(TermQuery.Of("long")).IsAny);
    }

    [Fact]
    public void A_text_with_too_many_terms_gets_an_overflow_term()
    {
        var random = new Random(TestSeed.Get(5));
        var book = string.Concat(Enumerable.Range(0, 40_000).Select(_ => (char)random.Next(0x4E00, 0x9FFF)));
        Assert.InRange(TextTerms.Of([book[..TextTerms.Most]]).Length, TextTerms.Most - 200, TextTerms.Most);
        Assert.Equal([TextTerms.TooMany], TextTerms.Of([book]));
        Assert.True(TermQuery.Of(book).IsAny);
    }

    [Fact]
    public void A_wide_search_is_cut_to_its_bounds()
    {
        TermQuery[] words = [.. Enumerable.Range(0, 65).Select(at => TermQuery.Of($"{at} is one of many words"))];
        var widest = words[..64].Aggregate((all, word) => all.Or(word));
        Assert.Equal(TermQuery.AlternativesMost, widest.Alternatives.Length);
        Assert.Equal(TermQuery.TermsMost, widest.Alternatives.Sum(terms => terms.Length));
        Assert.True(Passes(widest.And(widest), "63 is one of many words"));
        Assert.False(Passes(widest.And(widest), "something else"));
        Assert.True(widest.Or(words[64]).IsAny);
        Assert.Single(words[0].Or(words[0]).Alternatives);
    }

    private static bool Passes(TermQuery query, params string[] texts)
    {
        var terms = TextTerms.Of(texts).ToHashSet();
        return query.IsAny || query.Alternatives.Any(needed => terms.IsSupersetOf(needed));
    }

    private static string Words(Random random) => new(random.GetItems<char>(Alphabet, random.Next(1, 200)));

    private static SearchKey Key(Random random, Letter text, int depth)
    {
        SearchKey Next() => Key(random, text, depth - 1);
        var source = random.GetItems([text.Header, text.Body, text.Body, Words(random)], 1)[0];
        var from = random.Next(source.Length);
        var part = source.Substring(from, random.Next(Math.Min(source.Length - from, 50) + 1));
        part = random.GetItems([part, part.ToUpperInvariant(), part.ToLowerInvariant()], 1)[0];
        return (depth, random.Next(6)) switch
        {
            (0, 0) => new SearchKey.Field("SUBJECT", part),
            (0, var kind) => new SearchKey.Contains(part, WithHeader: kind > 2),
            (_, 0) => new SearchKey.Not(Next()),
            (_, 1 or 2) => new SearchKey.And([Next(), Next(), Next()]),
            _ => new SearchKey.Or(Next(), Next()),
        };
    }

    private sealed record Letter(string Header, string Body) : ISearchedText
    {
        public DateOnly? Sent => null;

        public IEnumerable<string> Field(string name) => [Header];
    }
}
