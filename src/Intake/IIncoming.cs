using System.Buffers;

namespace MailCluster.Intake;

/// <summary>Receives raw data between two commands, such as a message or an IMAP literal.</summary>
internal interface IIncoming
{
    /// <summary>Consumes as many bytes as fit. Returns true when the data is complete.</summary>
    bool Take(in ReadOnlySequence<byte> octets, out long taken);

    /// <summary>
    /// Called after each <see cref="Take"/>. Stores a full buffer, or the remainder once the data is complete.
    /// </summary>
    ValueTask StoreAsync(bool isWhole);
}
