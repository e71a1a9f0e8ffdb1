using System.Text;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <param name="pieceMax">The maximum bytes per read, because a store returns bodies in chunks.</param>
internal sealed class MemoryOctets(byte[] octets, int pieceMax = int.MaxValue) : IOctets
{
    /// <param name="text">The content, with one character per byte.</param>
    public MemoryOctets(string text) : this(Encoding.Latin1.GetBytes(text))
    {
    }

    public long Length => octets.Length;

    public ValueTask<int> ReadAsync(long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var length = (int)Math.Min(Math.Min(destination.Length, pieceMax), Math.Max(0, octets.Length - offset));
        octets.AsMemory((int)Math.Min(offset, octets.Length), length).CopyTo(destination);
        return new(length);
    }
}
