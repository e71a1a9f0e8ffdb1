using System.Runtime.CompilerServices;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Shared.Tests.Smtp;

/// <summary>
/// Checks the server's exact output against tests/Transcripts/smtp. MAILCLUSTER_REWRITE_TRANSCRIPTS=1 rewrites the
/// files. Commit the result only if you understand the changes.
/// </summary>
public sealed class SmtpTranscriptTests
{
    private static readonly string Folder = Path.GetFullPath(
        Path.Combine(Path.GetDirectoryName(ThisFile())!, "..", "..", "Transcripts", "smtp"));

    public static TheoryData<string> Names => NamesOf(_ => true);

    /// <summary>When bytes arrive one by one, nothing is pipelined after STARTTLS to be dropped.</summary>
    public static TheoryData<string> NamesForSingleBytes =>
        NamesOf(text => !text.Contains("\nR: STARTTLS", StringComparison.Ordinal));

    public static TheoryData<string> NamesForPipelining => NamesOf(
        text => !text.Contains("\nE: StartTls", StringComparison.Ordinal) && TranscriptRunner.CanBePipelined(text));

    [Theory]
    [MemberData(nameof(Names))]
    public void Transcript_replays_line_by_line(string name)
    {
        var path = Path.Combine(Folder, name + ".txt");
        var expected = File.ReadAllText(path);
        var actual = TranscriptRunner.Play(expected, new SmtpTranscriptPeer(), TranscriptPlay.Lines);
        if (Environment.GetEnvironmentVariable("MAILCLUSTER_REWRITE_TRANSCRIPTS") == "1")
        {
            File.WriteAllText(path, actual);
        }

        Assert.Equal(expected, actual);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Transcript_replays_with_every_byte_in_its_own_segment(string name)
    {
        var expected = File.ReadAllText(Path.Combine(Folder, name + ".txt"));

        var actual = TranscriptRunner.Play(expected, new SmtpTranscriptPeer(), TranscriptPlay.BytePerSegment);
        Assert.Equal(expected, actual);
    }

    [Theory]
    [MemberData(nameof(NamesForSingleBytes))]
    public void Transcript_replays_when_bytes_arrive_one_by_one(string name)
    {
        var expected = File.ReadAllText(Path.Combine(Folder, name + ".txt"));

        Assert.Equal(expected, TranscriptRunner.Play(expected, new SmtpTranscriptPeer(), TranscriptPlay.Dribble));
    }

    [Theory]
    [MemberData(nameof(NamesForPipelining))]
    public void Transcript_gives_the_same_replies_in_the_same_order_when_pipelined(string name)
    {
        var expected = File.ReadAllText(Path.Combine(Folder, name + ".txt"));

        var actual = TranscriptRunner.Play(expected, new SmtpTranscriptPeer(), TranscriptPlay.Pipelined);
        Assert.Equal(TranscriptRunner.Outputs(expected), actual);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Transcript_names_its_clauses(string name)
    {
        var first = File.ReadLines(Path.Combine(Folder, name + ".txt")).First();

        Assert.Matches("^# .*(RFC [0-9]+ §|OXSMTP-)", first);
    }

    private static string ThisFile([CallerFilePath] string path = "") => path;

    private static TheoryData<string> NamesOf(Func<string, bool> isWanted) =>
    [
        .. Directory.GetFiles(Folder, "*.txt").Where(path => isWanted(File.ReadAllText(path)))
            .Select(path => Path.GetFileNameWithoutExtension(path)).Order(),
    ];
}
