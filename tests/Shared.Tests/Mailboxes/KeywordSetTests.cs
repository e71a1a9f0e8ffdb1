using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Shared.Tests.Mailboxes;

public sealed class KeywordSetTests
{
    [Fact]
    public void The_stored_form_is_frozen() =>
        Assert.Equal(new KeywordSet((1L << 62) | 1, "c01"), KeywordSet.Of([0, 62, 63, 64, 74]));

    [Fact]
    public void Random_changes_agree_with_a_hash_set()
    {
        var random = new Random(TestSeed.Get(4711));
        var (set, expected) = (default(KeywordSet), new HashSet<int>());
        for (var step = 0; step < 500; step++)
        {
            int[] removed = [.. expected.Where(_ => random.Next(2) == 0), random.Next(KeywordSet.Capacity)];
            int[] added = [.. Enumerable.Range(0, random.Next(3)).Select(_ => random.Next(random.Next(1024)))];
            expected.ExceptWith(removed);
            expected.UnionWith(added);

            set = set.Change(KeywordSet.Of(removed), KeywordSet.Of(added));

            Assert.Equal(expected.Order(), set.Indexes());
            Assert.Equal(KeywordSet.Of(expected), set);
        }
    }

    [Fact]
    public void The_names_of_the_keywords_in_use_are_limited_in_their_total_length()
    {
        var folders = new FolderBook(
            [], [.. Enumerable.Range(0, 327).Select(index => $"{index}".PadLeft(100, 'k'))], new FolderId(2), default);

        Assert.True(folders.TryUse(default, newKeywords: 1, newCharacters: 68));
        Assert.False(folders.TryUse(default, newKeywords: 1, newCharacters: 69));
    }
}
