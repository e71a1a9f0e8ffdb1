using System.Net.Sockets;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.Imap;
using MailKit.Security;

namespace MailCluster.Import.OldMail;

/// <summary>Ends a test or a turn of an import for a reason that the user is told.</summary>
internal sealed class OldMailFault(OldMailProblem problem) : Exception(problem.ToString())
{
    public OldMailProblem Problem => problem;

    /// <summary>Returns the problem behind an exception of the importer, or null for any other exception.</summary>
    public static OldMailProblem? ProblemOf(Exception fault) => fault switch
    {
        OldMailFault own => own.Problem,
        SourceFault { RetryAfter: not null } => OldMailProblem.Throttled,
        SourceFault { InnerException: { } cause } when ImapPacing.IsTemporary(cause) => OldMailProblem.Throttled,
        SourceFault { InnerException: AuthenticationException } => OldMailProblem.LoginRefused,

        // MailKit throws the latter if STARTTLS is not offered.
        SourceFault { InnerException: SslHandshakeException or NotSupportedException } => OldMailProblem.Certificate,
        SourceFault { InnerException: IOException or SocketException } => OldMailProblem.Unreachable,
        SourceFault { InnerException: TimeoutException } => OldMailProblem.Timeout,
        SourceFault or FolderFault => OldMailProblem.BadAnswer,
        _ => null,
    };
}
