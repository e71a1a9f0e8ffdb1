using System.IO.Pipelines;

namespace MailCluster.Messages;

/// <summary>A response that is too large to write at once, and is streamed in pieces.</summary>
internal interface IOutgoing
{
    /// <summary>Writing pauses when this many bytes are waiting to be sent to the client.</summary>
    const long UnflushedMax = 32 * 1024;

    /// <summary>
    /// Writes the available data, up to <see cref="UnflushedMax"/>. Returns true when the response is complete.
    /// </summary>
    bool Write(PipeWriter output);

    /// <summary>Reads the next piece. Returns false if that fails; the connection must then be aborted.</summary>
    ValueTask<bool> ReadAsync();
}
