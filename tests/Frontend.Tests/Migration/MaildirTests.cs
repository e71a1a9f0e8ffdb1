using MailCluster.Import;
using MailCluster.Shared.Mailboxes;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

public sealed class MaildirTests
{
    [Theory]
    [InlineData("1719400000.M1P2.host", "1719400000.M1P2.host", 1719400000, MessageAttributes.None, false)]
    [InlineData("17.x.h:2,", "17.x.h", 17, MessageAttributes.None, false)]
    [InlineData("17.x.h,S=5,W=6:2,FRS", "17.x.h,S=5,W=6", 17,
        MessageAttributes.Flagged | MessageAttributes.Answered | MessageAttributes.Seen, false)]
    [InlineData("17.x.h:2,DPT", "17.x.h", 17, MessageAttributes.Draft | MessageAttributes.Deleted, true)]
    [InlineData("17.x.h:2,Sa", "17.x.h", 17, MessageAttributes.Seen, true)]
    [InlineData("17.x.h:1,S", "17.x.h", 17, MessageAttributes.None, false)]
    [InlineData("message", "message", 0, MessageAttributes.None, false)]
    [InlineData("-5.x", "-5.x", 0, MessageAttributes.None, false)]
    [InlineData("17.x.h,S=5;2,RS", "17.x.h,S=5", 17, MessageAttributes.Answered | MessageAttributes.Seen, false)]
    [InlineData("17.x.h!2,", "17.x.h", 17, MessageAttributes.None, false)]
    [InlineData("17.x.h_2,Sa", "17.x.h", 17, MessageAttributes.Seen, true)]
    [InlineData("17.x.h\uF03A2,F", "17.x.h", 17, MessageAttributes.Flagged, false)]
    [InlineData("17.x.mx-2,S=512", "17.x.mx-2,S=512", 17, MessageAttributes.None, false)]
    public void A_file_name_is_parsed_into_unique_part_time_and_flags(
        string file, string unique, long seconds, MessageAttributes flags, bool losesFlags) =>
        Assert.Equal(new MaildirName(unique, seconds, flags, losesFlags), MaildirName.Parse(file));

    [Fact]
    public void Other_folders_are_listed_with_their_message_counts()
    {
        var maildir = Directory.CreateTempSubdirectory("mailcluster-maildir-");
        foreach (var folder in (string[])["cur", "new", "tmp", ".Sent/cur", ".Sent/new", "Archive/cur", "sieve"])
        {
            maildir.CreateSubdirectory(folder);
        }

        File.WriteAllText(Path.Combine(maildir.FullName, ".Sent", "cur", "17.x.h:2,S"), "Subject: sent\n\n");
        var folders = new MaildirSource(maildir.FullName, null).OtherFolders;
        maildir.Delete(recursive: true);

        Assert.Equal([".Sent (1)", "Archive (0)"], folders);
    }

    [Fact]
    public void Names_are_ordered_by_time_and_then_by_numbers_as_numbers()
    {
        string[] inOrder = ["x", "9.M1P1.h", "10.M9P1.h", "10.M10P1.h", "10.M10P1.h,S=1", "10.M10P2.a", "11.a", "11.b"];

        Assert.Equal(inOrder, inOrder.Reverse().Select(MaildirName.Parse).Order().Select(name => name.Unique));
    }

    [Fact]
    public void A_Dovecot_uidlist_gives_UIDs_id_overrides_and_POP3_order()
    {
        var list = Read(
            "3 V1795258833 N9 G1e2d651cd179016b6341000083ecc375",
            "1 W17 S15 :17.M1P2.host",
            "2 Pold-id-2 :17.M2P2.host:2,S  ",
            "  ",
            "4 O1 Gabc :17.M3P2.host",
            "6 G P :17.M5P2.host,S=4;2,S",
            "5 :17.M1P2.host");

        Assert.Equal((1795258833u, 4), (list.UidValidity, list.Count));
        Assert.Equal(new DovecotMessage(5, null, null), list.Find("17.M1P2.host"));
        Assert.Equal(new DovecotMessage(2, "old-id-2", null), list.Find("17.M2P2.host"));
        Assert.Equal(new DovecotMessage(4, null, 1, "abc"), list.Find("17.M3P2.host"));
        Assert.Equal(new DovecotMessage(6, "17.M5P2.host,S=4", null), list.Find("17.M5P2.host,S=4"));
        Assert.Null(list.Find("17.M4P2.host"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("1 1719400000 5")]
    [InlineData("3 N5")]
    [InlineData("3 Vx N5")]
    [InlineData("3 V1 N5\nx :file")]
    [InlineData("3 V1 N5\n1 file")]
    public void A_list_that_cannot_be_read_is_refused(string text) =>
        Assert.Throws<SourceFault>(() => Read(text.Split('\n')));

    [Theory]
    [InlineData(UniqueIdFormat.Default, "0000001a6b0179d1")]
    [InlineData("%08Xv%08Xu", "6b0179d10000001a")]
    [InlineData("%v.%u", "1795258833.26")]
    [InlineData("%f", "17.M1.h")]
    [InlineData("UID%04u-%%%g", "UID0026-%17.M1.h")]
    [InlineData("%f/%g", "17.M1.h/1e2d651c", "1e2d651c")]
    [InlineData("%u", "26")]
    public void Dovecot_s_formats_are_written_as_Dovecot_does(string format, string id, string? global = null) =>
        Assert.Equal(id, UniqueIdFormat.Parse(format, out _)!.Write(
            new DovecotMessage(26, null, null, global), 1795258833, "17.M1.h"));

    [Theory]
    [InlineData("%m", "digest")]
    [InlineData("%", "is not")]
    [InlineData("%08", "is not")]
    [InlineData("%Xf", "is not")]
    [InlineData("%099u", "is not")]
    [InlineData("%{uid}", "is not")]
    public void An_unsupported_format_is_refused_with_the_reason(string format, string reason)
    {
        Assert.Null(UniqueIdFormat.Parse(format, out var fault));
        Assert.Contains(reason, fault, StringComparison.Ordinal);
    }

    [Fact]
    public void A_Maildir_is_sorted_by_order_UID_and_time_without_tmp_and_dot_files()
    {
        var folder = Directory.CreateTempSubdirectory("mailcluster-maildir-");
        foreach (var name in (string[])["cur", "new", "tmp"])
        {
            folder.CreateSubdirectory(name);
        }

        string[] files = ["cur/9.c:2,S", "new/8.d", "cur/7.a:2,", "cur/6.b:2,P", "tmp/5.t", "new/.hidden", "new/10.e"];
        foreach (var file in files)
        {
            File.WriteAllText(Path.Combine(folder.FullName, file), "Subject: x\n\n");
        }

        File.WriteAllText(
            Path.Combine(folder.FullName, "dovecot-uidlist"), "3 V255 N7\n3 :9.c\n5 :7.a\n6 O2 Pkept :6.b\n");

        var plain = new MaildirSource(folder.FullName, null).Read().ToList();
        var dovecot = new MaildirSource(folder.FullName, UniqueIdFormat.Parse(UniqueIdFormat.Default, out _))
            .Read().ToList();
        folder.Delete(recursive: true);

        Assert.Equal(
            ["cur/6.b:2,P", "cur/7.a:2,", "new/8.d", "cur/9.c:2,S", "new/10.e"], plain.Select(entry => entry.Name));
        Assert.All(plain, entry => Assert.Null(entry.Origin.UniqueId));
        Assert.Equal(["$Forwarded"], plain[0].Keywords);
        Assert.All(plain, entry => Assert.False(entry.LosesFlags));
        Assert.Equal(["kept", "00000003000000ff", "00000005000000ff", null, null],
            dovecot.Select(entry => entry.Origin.UniqueId));
        Assert.Equal([false, false, false, true, true], dovecot.Select(entry => entry.LacksUniqueId));
        Assert.Equal(5, plain.Select(entry => entry.Key).Concat(dovecot.Select(entry => entry.Key)).Distinct().Count());
    }

    [Fact]
    public void A_folder_without_cur_and_new_is_no_Maildir() =>
        Assert.Throws<SourceFault>(() => new MaildirSource(Path.GetTempPath(), null));

    private static DovecotUidList Read(params string[] lines) =>
        DovecotUidList.Read(new StringReader(string.Join('\n', lines)));
}
