namespace MailCluster.Remote.Milter;

/// <summary>Receives a replacement body from a milter.</summary>
public interface INewBody
{
    /// <param name="headerOctets">
    /// The length of the message's header, including the blank line. The first call keeps the header and discards the
    /// old body.
    /// </param>
    /// <param name="piece">The next chunk of the new body, with its final line ends.</param>
    /// <returns>False if the message would exceed the size limit.</returns>
    ValueTask<bool> AddAsync(long headerOctets, ReadOnlyMemory<byte> piece, CancellationToken cancellationToken);
}
