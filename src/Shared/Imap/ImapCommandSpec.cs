namespace MailCluster.Shared.Imap;

/// <summary>The states of RFC 9051 §3, plus the intermediate states of AUTHENTICATE and IDLE.</summary>
[Flags]
public enum ImapStates
{
    None = 0,
    NotAuthenticated = 1,

    /// <summary>The next line is a SASL response (RFC 9051 §6.2.2).</summary>
    Sasl = 2,
    Authenticated = 4,
    Selected = 8,

    /// <summary>The next line ends IDLE (RFC 2177 §3).</summary>
    Idle = 16,
    Closed = 32,

    LoggedIn = Authenticated | Selected,
    Any = NotAuthenticated | LoggedIn,
}

/// <summary>Which changes to the selected folder may be reported before a command's tagged reply.</summary>
internal enum ImapUpdates
{
    None,

    /// <summary>Everything except expunges, because sequence numbers must not change (RFC 9051 §7.5.1).</summary>
    WithoutRemovals,
    All,
}

/// <param name="arguments">The text after the command name and its space.</param>
internal delegate void ImapExecutor(ImapSession session, ref ImapArguments arguments);

/// <summary>One row of the command table.</summary>
/// <param name="UidExecute">Runs the command's UID form. Null if it has none.</param>
/// <param name="UpdatesBeforeUid">
/// The changes reported before the UID form runs. Search keys can contain sequence numbers even in that form.
/// </param>
/// <param name="SendsFetch">The command's own FETCH responses are sent before unsolicited flag updates.</param>
internal sealed record ImapCommandSpec(
    string Verb, ImapStates States, ImapUpdates Updates, ImapExecutor Execute, ImapExecutor? UidExecute = null,
    ImapUpdates UpdatesBeforeUid = ImapUpdates.All, bool SendsFetch = false)
{
    /// <summary>
    /// The command answers from the session's view, so the view is refreshed first even without "UID" (invariant I11).
    /// STORE, COPY and MOVE do not refresh, because their "*" must not include a message that the client does not know
    /// yet.
    /// </summary>
    public bool ReadsView { get; init; }

    /// <summary>
    /// The command's only result is the folder's changes, so it fails if they cannot be read (invariant I11).
    /// </summary>
    public bool Polls { get; init; }
}
