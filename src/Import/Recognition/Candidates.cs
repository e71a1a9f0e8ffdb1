using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Recognition;

/// <summary>A message of the source that no mark connects with a message here.</summary>
/// <param name="home">The folder here that corresponds to its folder, if any.</param>
internal sealed class UnknownMessage(ListedFolder folder, SourceMessage message, PassFolder? home)
{
    public ListedFolder Folder => folder;

    public SourceMessage Message => message;

    public PassFolder? Home { get; set; } = home;

    public long Date => message.Origin.InternalDate.ToUnixTimeSeconds();

    /// <summary>The size in the listing. Once the message is read, it is the size in its stored form.</summary>
    public long Octets { get; set; } = message.Octets;

    /// <summary>The <see cref="ContentDigest"/>, once the message is read.</summary>
    public string? Digest { get; set; }

    /// <summary>Why the message could not be read.</summary>
    public string? Fault { get; set; }

    /// <summary>The message here that has the same folder, UIDVALIDITY and UID.</summary>
    public Candidate? SameUid { get; set; }

    public Candidate? Match { get; private set; }

    public bool IsAtHome => Match is not null && Match.State.Folder == Home?.Number;

    public void Pair(Candidate candidate) => (Match, candidate.IsMatched) = (candidate, true);

    public void Unpair() => (Match!.IsMatched, Match) = (false, null);

    public bool HasContentOf(Candidate candidate) => Digest is not null && Digest == candidate.Digest;
}

/// <summary>A message here that no mark connects with a message of the source.</summary>
/// <param name="mark">Its mark, if an import has brought it.</param>
internal sealed class Candidate(PresentMessage message, Mark? mark)
{
    public PresentMessage Message => message;

    public MarkedMessage State => message.State;

    public Mark? Mark => mark;

    /// <summary>The source that it was imported from. It is empty for all other mail.</summary>
    public string Origin => mark?.Note?.Source ?? "";

    /// <inheritdoc cref="UnknownMessage.Digest"/>
    public string? Digest { get; set; }

    /// <summary>The search for moves has compared its header with those of all messages that have this hint.</summary>
    public string? ComparedHint { get; init; }

    public bool IsMatched { get; set; }
}
