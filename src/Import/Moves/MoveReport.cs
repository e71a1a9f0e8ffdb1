using System.Globalization;
using System.Text.Json.Serialization;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Import.Verification;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import.Moves;

/// <summary>A folder on both servers. Sizes are in bytes, with CRLF line ends.</summary>
internal sealed record FolderComparison(string Name, long SourceMessages, long SourceOctets, long Messages, long Octets)
{
    public const string Equal = "equal";

    public string Verdict =>
        Messages < SourceMessages ? "fewer here" : Messages > SourceMessages ? "more here"
        : Octets != SourceOctets ? "size differs" : Equal;

    /// <summary>Compares each folder here with the folders of the source that were imported into it.</summary>
    /// <param name="measured">The sizes that the verification has found, which saves reading the files again.</param>
    public static List<FolderComparison> Of(
        SourceMailbox source, ImportReport pass, MoveView here, ILookup<(string, long), long>? measured) =>
    [
        .. from folder in pass.Folders
        group folder by folder.Target ?? folder.Name into merged
        let target = here.Folders.FirstOrDefault(each => FolderName.Equals(each.Name, merged.Key))
        let sources = source.Folders.Where(each => merged.Any(folder => folder.Name == each.Name))
        select new FolderComparison(
            merged.Key, merged.Sum(static folder => folder.SourceMessages),
            sources.Sum(each => measured?[(each.Name, each.Messages.Total)].ToArray() is [var octets] ? octets
                : SizeOf(source, each)),
            target?.Messages ?? 0, target?.Octets ?? 0),
    ];

    private static long SizeOf(SourceMailbox source, SourceFolder folder) =>
        source.Octets?.TryGetValue(folder.Name, out var octets) == true ? octets
        : folder.Messages.Read().Where(static message => !message.IsLeftOut)
            .Sum(message => folder.Messages.IsRemote ? message.Octets : Measure(message));

    /// <summary>Dovecot records the size with CRLF in the file's name, as ",W=". Other files are read.</summary>
    private static long Measure(SourceMessage message)
    {
        if (Path.GetFileName(message.Name).Split(",W=") is [_, var rest]
            && long.TryParse(rest.Split(',', ':')[0], CultureInfo.InvariantCulture, out var size))
        {
            return size;
        }

        try
        {
            using var content = message.Open().Content;
            Span<byte> buffer = stackalloc byte[16 * 1024];
            for (size = 0; content.Read(buffer) is > 0 and var count;)
            {
                size += count;
            }

            return size;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or SourceFault)
        {
            // The pass has reported the message, or it was deleted since.
            return 0;
        }
    }
}

/// <summary>The result of "move run" or "move switch" for one mailbox.</summary>
internal sealed record MovedMailbox(string Mailbox)
{
    public string State { get; set; } = MoveNames.None;

    /// <summary>Why the mailbox needs another run, or null.</summary>
    public string? Problem { get; set; }

    /// <summary>How long the mailbox was closed on both servers. Null unless this run has closed it.</summary>
    public double? ClosedSeconds { get; set; }

    public List<ImportReport> Passes { get; } = [];

    public IReadOnlyList<FolderComparison> Folders { get; set; } = [];

    /// <summary>The comparison after the last pass. Null unless this run has come that far.</summary>
    public VerificationReport? Verification { get; set; }

    /// <summary>The passwords and locks that "move switch" has carried, or had to leave as they are.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public List<string>? LoginNotes { get; set; }

    /// <summary>The messages that "move switch" has fetched from the old server after the switch.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? LateMessages { get; set; }

    /// <summary>The number of passes that ran while the mailbox was closed.</summary>
    [JsonIgnore]
    public int LastPasses { get; set; }
}

internal sealed record VerifiedMailbox(string Mailbox, string State, VerificationReport Verification);

/// <summary>The result of "move verify".</summary>
internal sealed record VerifiedMove(VerificationReport Users, IReadOnlyList<VerifiedMailbox> Mailboxes)
{
    public int Unexplained => Users.Unexplained + Mailboxes.Sum(static each => each.Verification.Unexplained);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(MovedMailbox[]))]
[JsonSerializable(typeof(VerifiedMove))]
internal sealed partial class MoveReportJson : JsonSerializerContext;
