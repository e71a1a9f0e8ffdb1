namespace MailCluster.Shared.Imap;

/// <summary>The states of RFC 9051 §3, and the moments between them.</summary>
[Flags]
public enum ImapStates
{
    None = 0,
    NotAuthenticated = 1,

    /// <summary>A line is a SASL response (RFC 9051 §6.2.2).</summary>
    Sasl = 2,
    Authenticated = 4,
    Selected = 8,

    /// <summary>A line ends it (RFC 2177 §3).</summary>
    Idle = 16,
    Closed = 32,

    LoggedIn = Authenticated | Selected,
    Any = NotAuthenticated | LoggedIn,
}

/// <summary>Which changes of the selected folder a client may be told before the end of a command.</summary>
internal enum ImapNews
{
    None,

    /// <summary>Sequence numbers have to stay what they are (RFC 9051 §7.5.1).</summary>
    WithoutRemovals,
    All,
}

/// <param name="arguments">What follows the command's name and a blank.</param>
internal delegate void ImapExecutor(ImapSession session, ref ImapArguments arguments);

/// <summary>One row of the command table.</summary>
/// <param name="UidExecute">As "UID …": numbers are UIDs, in the arguments and in what is answered.</param>
/// <param name="NewsBeforeUid">What is told before that runs. Search keys may name sequence numbers even then.</param>
/// <param name="SendsFetch">Its own FETCH responses come before those that tell of changed flags.</param>
internal sealed record ImapCommandSpec(
    string Verb, ImapStates States, ImapNews News, ImapExecutor Execute, ImapExecutor? UidExecute = null,
    ImapNews NewsBeforeUid = ImapNews.All, bool SendsFetch = false)
{
    /// <summary>
    /// The command answers from the session's view, so the view is updated first even without "UID" (I11). STORE, COPY
    /// and MOVE do not: their "*" must not reach a message that the client has not been told of.
    /// </summary>
    public bool ReadsView { get; init; }

    /// <summary>The command's only result is the folder's changes, so it fails if they cannot be read (I11).</summary>
    public bool Polls { get; init; }
}
