using System.Collections.Immutable;
using System.Text;
using MailCluster.Frontend.Tests.Conformance;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>Tests what SEARCH finds in stored messages, and what it reads to do so.</summary>
public sealed class SearchTests
{
    private readonly StoredMessages _bodies = new();
    private readonly KeptTexts _kept = new();
    private readonly KeptTerms _index = new();

    [Theory]
    [InlineData("東京", 1)]
    [InlineData("京都", 1)]
    [InlineData("grüsse", 2)]
    [InlineData("GRÜSSE", 2)]
    [InlineData("grusse")]
    [InlineData("é", 3)]
    [InlineData("nobody wrote this")]
    [InlineData("o", 0, 1, 3)]
    public async Task Search_matches_decoded_text_and_a_repeat_skips_other_messages(
        string word, params int[] places)
    {
        var view = StoredMessages.View(
            _bodies.Add("Subject: one\r\n\r\nhello\r\n"),
            _bodies.Add(Encoded("東京都へ")),
            _bodies.Add("Subject: =?iso-8859-1?q?Gr=FCsse?=\r\n\r\n-\r\n"),
            _bodies.Add(Encoded("café noir")));
        var keys = new SearchKey.And([new SearchKey.Contains(word, WithHeader: true)]);
        Assert.Equal(places, await FindAsync(keys, view));

        var before = _bodies.Reads;
        Assert.Equal(places, await FindAsync(keys, view));
        Assert.InRange(_bodies.Reads - before, 0, word.Length < 2 ? 1 : places.Length);
    }

    [Theory]
    [InlineData("asked", 0)]
    [InlineData("invoice", 0, 1)]
    [InlineData("iVBORw0")]
    public async Task Attached_messages_and_the_headers_in_a_bounce_are_searched_and_other_files_are_not(
        string word, params int[] places)
    {
        static string With(string part) =>
            "Content-Type: multipart/mixed; boundary=q\r\n\r\n--q\r\nContent-Type: " + part + "\r\n--q--\r\n";
        var view = StoredMessages.View(
            _bodies.Add(With("message/rfc822\r\n\r\nSubject: your invoice\r\n\r\nas you asked\r\n")),
            _bodies.Add(With("text/rfc822-headers\r\n\r\nSubject: =?utf-8?q?=69nvoice?=\r\n")),
            _bodies.Add(With("image/png\r\n\r\niVBORw0KGgo")));
        Assert.Equal(places, await FindAsync(new([new SearchKey.Contains(word, WithHeader: false)]), view));
    }

    [Theory]
    [InlineData("Müller", true)]
    [InlineData("dear Mr Müller", true)]
    [InlineData("Heizkosten", true)]
    [InlineData("one two", true)]
    [InlineData("shop.test/track?a=1&b=2", true)]
    [InlineData("our logo", true)]
    [InlineData("onetwo", false)]
    [InlineData("uuml", false)]
    [InlineData("span", false)]
    [InlineData("color", false)]
    [InlineData("hidden", false)]
    public async Task HTML_search_covers_text_and_link_targets_but_not_markup(string word, bool isFound) =>
        await AssertBodyAsync(
            "Content-Type: text/html\r\n\r\n<style>p { color: red }</style><script>hidden()</script><!-- hidden -->"
            + "<p>Dear\r\n  Mr&nbsp;<a href=\"https://shop.test/track?a=1&amp;b=2\">M&uuml;l</a>ler, "
            + "<span>H</span>eiz&shy;<o:p></o:p>kosten<td>one</td><td>two<img alt=\"our logo\">\r\n",
            word, isFound);

    [Theory]
    [InlineData("café", "CAFE\u0301")]
    [InlineData("Việt", "Vie\u0323\u0302t")]
    [InlineData("Việt", "Viê\u0323t")]
    [InlineData("мой", "мои\u0306")]
    [InlineData("ガイド", "カ\u3099イト\u3099")]
    [InlineData("한글", "\u1112\u1161\u11AB\u1100\u1173\u11AF")]
    public async Task A_letter_with_its_accent_is_found_however_either_side_writes_it(string whole, string parts)
    {
        foreach (var (text, word) in new[] { (whole, parts), (parts, whole) })
        {
            await AssertBodyAsync(Encoded(text), word, isFound: true);
            var view = StoredMessages.View(_bodies.Add(Encoding.UTF8.GetBytes($"Subject: {text}\r\n\r\n-\r\n")));
            Assert.Single(await FindAsync(new([new SearchKey.Field("SUBJECT", word)]), view));
        }
    }

    [Theory]
    [MemberData(nameof(OldCharsets.Samples), MemberType = typeof(OldCharsets))]
    public async Task Mail_in_older_charsets_is_found(string charset, string octets, string text)
    {
        var view = StoredMessages.View(_bodies.Add(OldCharsets.Message(charset, octets)), _bodies.Add(Encoded("-")));
        Assert.Equal([0], await FindAsync(new([new SearchKey.Field("FROM", text)]), view));
        Assert.Equal([0], await FindAsync(new([new SearchKey.Field("SUBJECT", text)]), view));
        Assert.Equal([0], await FindAsync(new([new SearchKey.Contains(text, WithHeader: false)]), view));
    }

    [Fact]
    public async Task Unlabelled_text_is_read_in_the_charset_of_the_first_part_also_by_cache_and_index()
    {
        var view = StoredMessages.View(_bodies.Add(
            "Subject: \u00D1\u00F7\u00B8\u00F2\r\nContent-Type: multipart/mixed; boundary=q\r\n\r\n--q\r\n"
            + "Content-Type: text/plain; charset=windows-1251\r\n\r\nx\r\n--q\r\n\r\n\u00EC\u00E0\u00E9\r\n--q--\r\n"));
        for (var time = 0; time < 2; time++)
        {
            Assert.Single(await FindAsync(new([new SearchKey.Contains("май", WithHeader: false)]), view));
            Assert.Single(await FindAsync(new([new SearchKey.Field("SUBJECT", "счёт")]), view));
        }
    }

    [Fact]
    public async Task A_non_MIME_message_is_searched_as_plain_text() =>
        await AssertBodyAsync("\u0001 no header\r\nbut a harpsichord\r\n", "harpsichord", isFound: true);

    [Theory]
    [InlineData("SUBJECT")]
    [InlineData("X-Odd")]
    public async Task Only_the_start_of_a_huge_header_is_searched(string name)
    {
        var filler = string.Concat(Enumerable.Repeat("X-Filler: 0123456789\r\n", 200_000));
        var view = StoredMessages.View(_bodies.Add($"{name}: first\r\n{filler}{name}: last\r\n\r\n"));
        Assert.Single(await FindAsync(new([new SearchKey.Field(name, "first")]), view));
        Assert.Empty(await FindAsync(new([new SearchKey.Field(name, "last")]), view));
        Assert.InRange(_bodies.Reads, 1, 20);
    }

    [Theory]
    [InlineData(false, true, 121)]
    [InlineData(true, true, 3)]
    [InlineData(false, false, 128)]
    public async Task A_search_ends_after_two_minutes_or_soon_after_its_client(bool isGone, bool readsText, int seconds)
    {
        var time = new ManualTime();
        var view = StoredMessages.View([.. Enumerable.Range(0, 200).Select(_ => _bodies.Add(Encoded("hello")))]);
        var slow = new SearchKey.Of((_, _, _) =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return false;
        });
        SearchKey key = readsText ? new SearchKey.Or(slow, new SearchKey.Contains("hello", WithHeader: false)) : slow;

        await Assert.ThrowsAsync<TimeoutException>(
            () => FindAsync(new([key]), view, deadline: new(time, new CancellationToken(isGone))));
        Assert.Equal(TimeSpan.FromSeconds(seconds), time.Now);
    }

    [Fact]
    public async Task Optional_search_terms_exclude_no_message()
    {
        var view = StoredMessages.View(
            _bodies.Add("Subject: one\r\n\r\nhello\r\n"), _bodies.Add("Subject: two\r\n\r\nworld\r\n"));
        var hello = new SearchKey.Contains("hello", WithHeader: false);
        var world = new SearchKey.Contains("world", WithHeader: false);
        for (var time = 0; time < 2; time++)
        {
            Assert.Equal([0, 1], await FindAsync(new([new SearchKey.Or(hello, world)]), view));
            Assert.Equal([1], await FindAsync(new([new SearchKey.Not(hello)]), view));
            Assert.Equal([], await FindAsync(new([hello, world]), view));
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Once_a_folder_is_indexed_only_candidates_and_new_mail_are_read()
    {
        List<FolderMessage> messages = [.. Enumerable.Range(0, 3000).Select(
            number => _bodies.Add($"Subject: {number}\r\n\r\n{(number == 7 ? "harpsichord" : "piano")}\r\n"))];
        SearchKey.And keys = new([new SearchKey.Or(
            new SearchKey.Field("SUBJECT", "harpsi"), new SearchKey.Contains("harpsi", WithHeader: false))]);
        Assert.Equal([7], await FindAsync(keys, StoredMessages.View([.. messages])));
        Assert.Equal(3000, _index.Count);

        messages.Add(_bodies.Add("Subject: harpsichords\r\n\r\n-\r\n"));
        Assert.Equal([7, 3000], await FindAsync(keys, StoredMessages.View([.. messages])));
        var before = _bodies.Reads;
        Assert.Equal([7, 3000], await FindAsync(keys, StoredMessages.View([.. messages])));
        Assert.Equal(before + 1, _bodies.Reads);
    }

    [Fact]
    public async Task An_address_that_only_its_field_shows_whole_is_not_ruled_out()
    {
        var view = StoredMessages.View(_bodies.Add("From: ada (home) @ example.test\r\n\r\nhello\r\n"));
        SearchKey.And keys = new(
            [new SearchKey.Field("FROM", "ada@example"), new SearchKey.Contains("hello", WithHeader: false)]);
        Assert.Single(await FindAsync(keys, view));
        Assert.Single(await FindAsync(keys, view));
    }

    [Fact]
    public async Task Without_an_index_each_search_reads_the_texts_and_keeps_nothing_of_them()
    {
        var view = StoredMessages.View(_bodies.Add("Subject: one\r\n\r\nhello\r\n"));
        var keys = new SearchKey.And([new SearchKey.Contains("harpsichord", WithHeader: false)]);
        for (var time = 0; time < 2; time++)
        {
            var before = _bodies.Reads;
            Assert.Empty(await FindAsync(keys, view, isIndexed: false));
            Assert.NotEqual(before, _bodies.Reads);
        }

        Assert.Equal(0, _index.Count);
    }

    [Fact]
    public async Task Cached_fields_are_searched_without_reading_the_message()
    {
        var view = StoredMessages.View([.. Enumerable.Range(0, 100).Select(
            number => _bodies.Add($"Subject: {number}\r\nX-Odd: {number}\r\n\r\n{new string('x', 100)}\r\n"))]);
        Assert.Equal([7, 17, 27, 37, 47, 57, 67, 70, 71, 72, 73, 74, 75, 76, 77, 78, 79, 87, 97], await Subject("7"));
        var before = _bodies.Reads;
        Assert.Equal([42], await Subject("42"));
        Assert.Equal(before, _bodies.Reads);
        Assert.Equal([42], await FindAsync(new([new SearchKey.Field("X-Odd", "42")]), view));
        Assert.NotEqual(before, _bodies.Reads);

        Task<ImmutableArray<int>> Subject(string text) =>
            FindAsync(new([new SearchKey.Field("SUBJECT", text)]), view);
    }

    [Fact]
    public async Task When_the_index_fails_the_messages_are_read()
    {
        var view = StoredMessages.View(_bodies.Add(Encoded("hello")), _bodies.Add(Encoded("world")));
        _index.FailsToFind = true;
        Assert.Equal([1], await FindAsync(new([new SearchKey.Contains("world", WithHeader: false)]), view));
        Assert.Equal(0, _index.Count);
    }

    [Theory]
    [InlineData(8, 100, 0)]
    [InlineData(9, 100, 9)]
    [InlineData(2, 200_000, 2)]
    public async Task A_few_small_messages_are_read_without_the_index(int count, int octets, int indexed)
    {
        var view = StoredMessages.View([.. Enumerable.Range(0, count).Select(
            _ => _bodies.Add($"Subject: hello\r\n\r\n{new string('x', octets)}\r\n"))]);
        var found = await FindAsync(new([new SearchKey.Contains("hello", WithHeader: true)]), view, fewMessages: 8);
        Assert.Equal((count, indexed), (found.Length, _index.Count));
    }

    [Fact]
    public async Task An_uncached_field_uses_the_index_once_a_body_search_has_filled_it()
    {
        var view = StoredMessages.View([.. Enumerable.Range(0, 500).Select(number => _bodies.Add(number switch
        {
            7 => "X-Spam-Flag: YES\r\n\r\n-\r\n",
            8 => "x-spam-flag :\r\n =?utf-8?q?=79es?=\r\n\r\n-\r\n",
            9 => "X-Spam-Flag: NO\r\nSubject: yes\r\n\r\nyes\r\n",
            _ => "X-Spam-Flag: NO\r\n\r\n-\r\n",
        }))]);
        await using var writer = new CacheWriter(_kept, TimeProvider.System);
        await using var indexer = new TextIndexer(
            _bodies, _index, new(new(TimeSpan.Zero), TimeProvider.System), NullLogger<TextIndexer>.Instance);
        var cache = new MessageCache(_kept, writer, TimeProvider.System);
        var answers = new SearchAnswers(
            new MessageSearch(_bodies, cache, _index, indexer, NullLogger.Instance), new IndexingTenants(), new(1),
            new(new ManualTime(), default));
        var spam = new SearchKey.Field("X-Spam-Flag", "YES");
        Assert.Equal([7, 8], await AnswerAsync(spam));
        Assert.Equal(0, _index.Count);

        await AnswerAsync(new SearchKey.Contains("harpsichord", WithHeader: false));
        var before = _bodies.Reads;
        Assert.Equal([7, 8], await AnswerAsync(spam));
        Assert.Equal(before + 1, _bodies.Reads);
        Assert.Equal(498, (await AnswerAsync(new SearchKey.Not(spam))).Length);
        Assert.Equal(500, (await AnswerAsync(new SearchKey.Field("X-Spam-Flag", ""))).Length);

        async Task<ImmutableArray<int>> AnswerAsync(SearchKey key)
        {
            var answer = await answers.AnswerAsync(new ImapEffect.Search(new([key]), view));
            await indexer.Working;
            return Assert.IsType<Found>(answer).Places;
        }
    }

    /// <summary>Searches once by reading the message and once with the index.</summary>
    private async Task AssertBodyAsync(string message, string word, bool isFound)
    {
        var view = StoredMessages.View(_bodies.Add(message));
        for (var time = 0; time < 2; time++)
        {
            var found = await FindAsync(new([new SearchKey.Contains(word, WithHeader: false)]), view);
            Assert.Equal(isFound, !found.IsEmpty);
        }
    }

    /// <summary>
    /// Searches as a freshly started node would, and then finishes the indexing that the search requested.
    /// </summary>
    private async Task<ImmutableArray<int>> FindAsync(
        SearchKey.And keys, FolderView view, bool isIndexed = true, SearchDeadline? deadline = null,
        int fewMessages = 0)
    {
        await using var writer = new CacheWriter(_kept, TimeProvider.System);
        await using var indexer = new TextIndexer(
            _bodies, _index, new(new(TimeSpan.Zero), TimeProvider.System), NullLogger<TextIndexer>.Instance);
        var cache = new MessageCache(_kept, writer, TimeProvider.System);
        var search = new MessageSearch(_bodies, cache, _index, indexer, NullLogger.Instance)
        {
            FewMessages = fewMessages,
        };
        var found = await search.FindAsync(
            keys, view, isIndexed ? new MailboxId(1) : null, static (place, _) => place,
            deadline ?? new(TimeProvider.System, default));
        await indexer.Working;
        return found;
    }

    private static string Encoded(string text) =>
        "Subject: x\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n"
        + $"Content-Transfer-Encoding: base64\r\n\r\n{Convert.ToBase64String(Encoding.UTF8.GetBytes(text))}\r\n";
}
