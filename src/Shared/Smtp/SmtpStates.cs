namespace MailCluster.Shared.Smtp;

/// <summary>
/// The state of a session between commands (RFC 5321 §4.1.4). The command table combines these flags to list the states
/// in which a command is valid.
/// </summary>
[Flags]
public enum SmtpStates
{
    None = 0,

    /// <summary>Before EHLO or HELO, and again after STARTTLS.</summary>
    Start = 1,

    /// <summary>The client has sent EHLO or HELO, and no transaction is open.</summary>
    Greeted = 2,

    /// <summary>MAIL was accepted, but no recipient has been accepted yet.</summary>
    Mail = 4,

    /// <summary>At least one recipient was accepted.</summary>
    Recipients = 8,

    /// <summary>At least one BDAT chunk was accepted (RFC 3030 §2).</summary>
    Chunks = 16,

    /// <summary>The session waits for a SASL response (RFC 4954 §4).</summary>
    Sasl = 32,

    /// <summary>The greeting was a 550 rejection, so only QUIT is allowed (RFC 5321 §3.1).</summary>
    Refused = 64,

    Closed = 128,

    Transaction = Mail | Recipients | Chunks,

    Any = Start | Greeted | Transaction,
}
