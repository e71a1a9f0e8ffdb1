using MailCluster.Frontend.Tests.Conformance;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Imap;

public sealed class SortKeyCacheTests
{
    private readonly StoredMessages _bodies = new();

    [Fact]
    public async Task A_second_sort_reads_only_new_messages_even_if_no_header_is_cached()
    {
        var (time, terms) = (new ManualTime(), new KeptTerms());

        // The entries are written to another store, so a header that leaves the memory has to be parsed again.
        await using var writer = new CacheWriter(new KeptTexts(), TimeProvider.System);
        await using var indexer = new TextIndexer(
            _bodies, terms, new(new(TimeSpan.Zero), TimeProvider.System), NullLogger<TextIndexer>.Instance);
        var search = new MessageSearch(
            _bodies, new MessageCache(new KeptTexts(), writer, time), terms, indexer, NullLogger.Instance);
        var first = Messages(2000);
        await AssertSortedAsync(first);

        time.Advance(TimeSpan.FromHours(2));
        var before = _bodies.Reads;
        await AssertSortedAsync([.. first.Where((_, index) => index % 7 != 0), .. Messages(3)]);
        Assert.Equal(before + 1, _bodies.Reads);

        async Task AssertSortedAsync(FolderMessage[] messages)
        {
            var answer = await new SearchAnswers(search, new IndexingTenants(), new(1), new(time, default))
                .AnswerAsync(new ImapEffect.Sort(
                    new([]), StoredMessages.View(messages), [new(SortField.Subject, true), new(SortField.Size, true)]));
            Assert.Equal(
                messages.OrderByDescending(_bodies.Text, StringComparer.Ordinal),
                Assert.IsType<Found>(answer).Places.Select(index => messages[index]));
        }
    }

    [Fact]
    public void At_the_limit_the_folder_that_was_sorted_longest_ago_is_dropped()
    {
        var column = new SortColumn(SortField.Date, StoredMessages.View(Messages(2000)), null);
        var columns = new SortColumns(2 * column.EstimateOctets());
        Array.ForEach([1, 2, 1, 3], mailbox => columns.Keep(new(mailbox), FolderId.Inbox, column));
        Assert.Equal(
            [column, null, column],
            Enumerable.Range(1, 3).Select(mailbox => columns.Find(new(mailbox), FolderId.Inbox, SortField.Date)));
    }

    private FolderMessage[] Messages(int count) =>
        [.. Enumerable.Range(0, count).Select(number => _bodies.Add($"Subject: {number * 7919 % 1009:D4}\r\n\r\n"))];
}
