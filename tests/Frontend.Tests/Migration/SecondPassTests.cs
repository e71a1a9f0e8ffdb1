using System.Security.Cryptography;
using System.Text;
using MailCluster.Import;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>A second import must recognize messages that were read, answered or renamed since the first.</summary>
public sealed class SecondPassTests : IDisposable
{
    private const string Mark = "From a@b.test Fri Jul  8 12:08:34 2011\n";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("mailcluster-import-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("", "Status: RO\nX-Status: AF\nX-Keywords: $Forwarded\n")]
    [InlineData("Status: O\n", "Status: RO\n")]
    [InlineData("X-IMAPbase: 1 0000000003\nX-UID: 1     \n", "X-IMAPbase: 1 0000000009 $Junk\nX-UID: 1\nStatus: R\n")]
    [InlineData("X-Mozilla-Status: 0000\nX-Mozilla-Status2: 00000000\n", "X-Mozilla-Status: 0001\nX-Mozilla-Keys: a\n")]
    [InlineData("X-Gmail-Labels: Inbox,\n Unread\n", "X-Gmail-Labels: Inbox\n")]
    [InlineData("Content-Length: 5\n", "Content-Length: 5\nLines: 1\nX-UIDL: abc\n")]
    public void Server_metadata_fields_do_not_affect_message_identity(string before, string after)
    {
        var first = Mbox($"{Mark}Subject: 1\n{before}\nbody\n\n{Mark}Subject: 2\n\nbody\n");
        var second = Mbox($"{Mark}Subject: 1\n{after}\nbody\n\n{Mark}Subject: 2\nStatus: R\n\nbody\n");

        Assert.Equal(2, first.Select(message => message.Key).Distinct().Count());
        Assert.Equal(first.Select(message => message.Key), second.Select(message => message.Key));
    }

    [Fact]
    public void Line_ends_do_not_affect_message_identity()
    {
        var text = $"{Mark}Subject: 1\n\nbody\n\nmore\n";
        var keys = new[] { text, text.ReplaceLineEndings("\r\n"), text.ReplaceLineEndings("\r"), "\uFEFF" + text }
            .Select(saved => Assert.Single(Mbox(saved)).Key);

        Assert.Single(keys.Distinct());
    }

    [Fact]
    public void Identical_messages_get_distinct_keys_that_survive_other_removals()
    {
        const string Twin = Mark + "A: 1\n\nx\n\n";
        var before = Mbox(Mark + "B: 2\n\ny\n\n" + Twin + Twin);
        var after = Mbox(Twin + Twin + Mark + "C: 3\n");

        Assert.Equal(3, before.Select(message => message.Key).Distinct().Count());
        Assert.Equal(before.Skip(1).Select(message => message.Key), after.Take(2).Select(message => message.Key));
    }

    /// <summary>An earlier version hashed every byte from the "From " line onwards.</summary>
    [Theory]
    [InlineData("", "")]
    [InlineData("", "Status: RO\n")]
    [InlineData("Status: RO\nX-Mozilla-Status: 0001\n", "Status: RO\nX-Mozilla-Status: 0001\n")]
    [InlineData("Status: O\n", "Status: RO\n")]
    [InlineData("Status: O\nX-Status: \nX-Keywords:     \nX-UID: 7\n", "Status: RO\nX-Status: A\nX-Keywords:   \nX-UID: 7\n")]
    [InlineData("X-UID: 2               \n", "X-UID: 2     \nStatus: R\n")]
    public void Mbox_messages_imported_by_an_earlier_version_are_recognised(string then, string now)
    {
        var octets = Encoding.ASCII.GetBytes($"{Mark}Subject: 1\n{then}\nbody\n");
        var key = SourceKey.Of("1", SHA256.HashData(octets));

        var message = Assert.Single(Mbox($"{Mark}Subject: 1\n{now}\nbody\n\n"));

        Assert.Contains(key, message.EarlierKeys.Prepend(message.Key));
    }

    [Theory]
    [InlineData("new/17.M1.h", "cur/17.M1.h:2,S", "17.M1.h")]
    [InlineData("cur/17.M1.h,S=5:2,", "cur/17.M1.h,S=6,W=7:2,S", "17.M1.h,S=6,W=7")]
    [InlineData("cur/17.M1.h,S=5;2,", "cur/17.M1.h,S=5;2,FS", "17.M1.h,S=5;2,S")]
    [InlineData("cur/17.M1.h!2,S", "cur/17.M1.h!2,Sb", "17.M1.h!2,Sb")]
    public void Flags_and_sizes_in_a_file_name_do_not_affect_message_identity(
        string before, string after, string earlierName)
    {
        var first = Assert.Single(Maildir(before));
        var second = Assert.Single(Maildir(after));

        Assert.Equal(first.Key, second.Key);
        Assert.Contains(SourceKey.Of("maildir", earlierName), second.EarlierKeys.Prepend(second.Key));
    }

    [Fact]
    public void Files_whose_names_differ_in_their_fields_only_are_different_messages() =>
        Assert.Equal(2, Maildir("cur/letter,1", "cur/letter,2").Select(message => message.Key).Distinct().Count());

    private List<SourceMessage> Mbox(string text)
    {
        var file = Path.Combine(_folder.FullName, "mbox");
        File.WriteAllText(file, text);
        return [.. new MboxSource(file, MboxQuoting.Rd, false).Read()];
    }

    private List<SourceMessage> Maildir(params string[] files)
    {
        var maildir = Path.Combine(_folder.FullName, Path.GetRandomFileName());
        Directory.CreateDirectory(Path.Combine(maildir, "cur"));
        Directory.CreateDirectory(Path.Combine(maildir, "new"));
        foreach (var file in files)
        {
            File.WriteAllText(Path.Combine(maildir, file), "Subject: x\n\n");
        }

        return [.. new MaildirSource(maildir, null).Read()];
    }
}
