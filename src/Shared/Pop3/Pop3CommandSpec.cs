using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Pop3;

/// <summary>The session states of RFC 1939 §3, plus one for a SASL exchange and one for a closed session.</summary>
[Flags]
public enum Pop3States
{
    None = 0,
    Authorization = 1,

    /// <summary>An AUTH exchange is in progress, so the next line is a SASL response (RFC 5034 §4).</summary>
    Sasl = 2,
    Transaction = 4,

    /// <summary>The client sent QUIT, and the marked messages are being removed.</summary>
    Update = 8,
    Closed = 16,
}

/// <summary>Preconditions of a command, other than the session state.</summary>
[Flags]
internal enum Pop3CommandTraits
{
    None = 0,

    /// <summary>The command fails with -ERR if anything but white space follows the keyword.</summary>
    NoArguments = 1,

    /// <summary>
    /// The command fails with -ERR, whatever its arguments, if the connection does not allow plaintext passwords
    /// (STANXPOP3-V0010).
    /// </summary>
    SendsPassword = 2,
}

internal delegate void Pop3Executor(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects);

/// <summary>Returns the CAPA line that advertises a command on this connection, or null if there is none.</summary>
internal delegate string? Pop3Capability(Pop3SessionOptions options, SaslChannel channel);

/// <summary>One row of the command table.</summary>
internal sealed record Pop3CommandSpec(
    string Verb,
    Pop3States States,
    Pop3CommandTraits Traits,
    Pop3Executor Execute,
    Pop3Capability? Capability = null);
