using System.IO.Pipelines;

namespace MailCluster.Frontend.Imap;

/// <summary>Octets that are too many to be written at once.</summary>
internal interface IOutgoing
{
    /// <summary>Unsent octets beyond this wait for the client.</summary>
    const long UnflushedMax = 32 * 1024;

    /// <summary>Writes what is there, up to <see cref="UnflushedMax"/>. True: that was all.</summary>
    bool Write(PipeWriter output);

    /// <summary>Fetches the next piece. False: there is none, and the connection must not look whole.</summary>
    ValueTask<bool> ReadAsync();
}
