using System.Net.Security;

namespace MailCluster.Import.Imap;

/// <summary>Restricts the connections of an <see cref="ImapAccount"/> whose server the host has not chosen.</summary>
internal interface IImapGuard
{
    /// <summary>Why the guard has ended the connection, or null. No request is repeated then.</summary>
    Exception? Fault { get; }

    SslClientAuthenticationOptions Tls { get; }

    Task<Stream> ConnectAsync(CancellationToken cancellationToken);

    Task NoteLoginAsync(CancellationToken cancellationToken);

    /// <summary>Begins one attempt at a request, which can have several commands.</summary>
    void BeginRequest();

    void EndRequest();

    void NoteCommand();

    /// <summary>Checks the server's bytes before they are parsed. It throws to end the connection.</summary>
    void Inspect(ReadOnlySpan<byte> received);

    /// <summary>Counts a folder that the client keeps until the connection ends. It throws to end that.</summary>
    void NoteFolder(string name);

    /// <summary>Throws if the server lists too many folders.</summary>
    void CheckFolders(int count);
}
