using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>The way to the source changes, and it shows folders under new names.</summary>
[Collection(nameof(SqliteNode))]
public sealed class RenamedFolderTests(SqliteNode node) : MaildirPasses(node)
{
    [Theory]
    [InlineData(1, 3)]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    [InlineData(2, 2)]
    [Trait("Tier", "full")]
    public async Task Another_copy_of_the_source_brings_a_rename_also_if_folders_share_a_UIDVALIDITY(
        int ofInbox, int ofVault)
    {
        Write(Root, ofInbox, "ab");
        Write($"{Root}/.Vault", ofVault, "vw");
        Write($"{Root}/.Work", 2, "cdefg");
        await PassAsync(Root);

        // Work was renamed. Two of its messages were deleted, one was moved to the inbox, and one is new.
        var copy = Write($"{Top}/copy", ofInbox, "abg", "copy");
        Write($"{copy}/.Office", 2, "c--f-h", "copy");
        var dry = await PassAsync(copy, "--mirror", "--dry-run");
        var report = await PassAsync(copy, "--mirror", "--yes");

        Assert.Equal("INBOX=3 Office=3 Vault=2", await SizesAsync(Ann));
        Assert.All([dry, report], static each => Assert.Equal("1 5 2", Counts(each)));
        Assert.Single(report["renamed"]!.AsArray());
        Assert.Equal("0 0 0", Counts(await PassAsync(copy, "--mirror", "--yes")));
    }

    [Theory]
    [InlineData("Vault", "New", "x", "copy", "INBOX=3 New=1 Vault=3")]
    [InlineData("Vault", "New", "---x", "copy", "INBOX=3 New=1 Vault=3")]
    [InlineData("Vault", "New", "---x", "old", "INBOX=3 New=1 Vault=3")]
    [InlineData("Vault", "New", "", "copy", "INBOX=3 Vault=3")]
    [InlineData("Sent", "Sent Items", "---x", "copy", "INBOX=3 Sent=4")]
    [Trait("Tier", "full")]
    public async Task A_new_folder_with_the_UIDVALIDITY_of_an_unlisted_one_does_not_replace_it(
        string unlisted, string added, string bodies, string host, string sizes)
    {
        Write($"{Write(Root, 1, "ab")}/.{unlisted}", 2, "uvw");
        await PassAsync(Root);
        var copy = Write($"{Top}/copy", 1, "ab", host);
        Write($"{copy}/.{added}", 2, bodies, host);

        await PassAsync(copy, "--mirror", "--yes");
        await PassAsync(Write(copy, 1, "abc", host), "--mirror", "--yes");

        Assert.Equal(sizes, await SizesAsync(Ann));
    }

    [Theory]
    [InlineData("copy", 1, "abcd", "----x", "INBOX=4 Office=1")]
    [InlineData("copy", 1, "abc", "----x", "INBOX=3 Office=1 Work=3")]
    [InlineData("copy", 1, "abcd", "x", "INBOX=4 Office=1 Work=2")]
    [InlineData("old", 2, "ab", "c---", "INBOX=2 Office=1")]
    public async Task A_rename_needs_an_old_UID_or_half_of_the_old_mail(
        string host, int ofInbox, string inbox, string office, string sizes)
    {
        Write($"{Write(Root, ofInbox, "ab")}/.Work", 2, "cdef");
        await PassAsync(Root);
        var copy = Write($"{Top}/copy", ofInbox, inbox, host);
        Write($"{copy}/.Office", 2, office, host);

        await PassAsync(copy, "--mirror", "--yes");

        Assert.Equal(sizes, await SizesAsync(Ann));
    }

    [Fact]
    public async Task A_renamed_folder_takes_no_identical_copy_out_of_an_unlisted_folder()
    {
        Write($"{Write(Root, 1, "ab")}/.Vault", 2, "c");
        Write($"{Root}/.Work", 2, "cde");
        await PassAsync(Root);
        var copy = Write($"{Top}/copy", 1, "ab", "copy");
        Write($"{copy}/.Office", 2, "cde", "copy");

        await PassAsync(copy, "--mirror", "--yes");

        Assert.Equal("INBOX=2 Office=3 Vault=1", await SizesAsync(Ann));
    }

    [Fact]
    public async Task A_renamed_folder_is_not_doubled_if_a_new_one_has_its_old_name()
    {
        Write($"{Write(Root, 1, "")}/.Work", 2, "cde");
        await PassAsync(Root);
        var copy = Write($"{Top}/copy", 1, "", "copy");
        Write($"{copy}/.Office", 2, "cde", "copy");
        Write($"{copy}/.Work", 3, "x", "copy");

        await PassAsync(copy, "--mirror", "--yes");

        Assert.Equal("Office=3 Work=1", await SizesAsync(Ann));
    }
}
