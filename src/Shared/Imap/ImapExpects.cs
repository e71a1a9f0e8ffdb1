namespace MailCluster.Shared.Imap;

/// <summary>The input that the session accepts next.</summary>
public enum ImapExpects
{
    /// <summary>Line, LineFault, TimedOut, Drain or Changed.</summary>
    Line,

    /// <summary>The answer to the last effect, TimedOut or Drain.</summary>
    Answer,

    /// <summary>The session has ended.</summary>
    Nothing,
}
