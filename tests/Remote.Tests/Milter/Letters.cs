using System.Net;
using System.Text;
using MailCluster.Remote.Milter;

namespace MailCluster.Remote.Tests.Milter;

/// <summary>Test messages, and the client that passes them to a milter.</summary>
internal static class Letters
{
    public static readonly string Plain =
        "From: Bob <bob@example.org>\r\nSubject:  two\r\n\tlines\r\nTo:alice@example.test\r\n\r\nHello\r\n";

    public static MilterMessage Of(string text, params string[] recipients) =>
        Of(Encoding.Latin1.GetBytes(text), recipients);

    public static MilterMessage Of(byte[] octets, params string[] recipients) =>
        new(new(IPAddress.Parse("192.0.2.7"), 4711), "client.example.org", "bob@example.org",
            recipients.Length > 0 ? [.. recipients] : ["alice@example.test"], new Text(octets))
        {
            NewBody = new WrittenBody(),
            QueueId = "1F",
            HostName = "mx.example.test",
            DaemonName = "gateway",
            TlsVersion = "TLSv1.3",
            Cipher = "TLS_AES_256_GCM_SHA384",
        };

    /// <param name="timeout">Defaults to one minute.</param>
    /// <param name="time">Defaults to the system clock.</param>
    public static MilterClient Client(string address, TimeSpan? timeout = null, TimeProvider? time = null) =>
        new(
            MilterAddress.TryParse(address, out var parsed) ? parsed : throw new ArgumentException(address),
            timeout ?? TimeSpan.FromMinutes(1), time ?? TimeProvider.System);

    /// <summary>Collects a replacement body of up to 200,000 bytes.</summary>
    public sealed class WrittenBody : INewBody
    {
        public long HeaderOctets { get; private set; }

        public StringBuilder Text { get; } = new();

        public ValueTask<bool> AddAsync(
            long headerOctets, ReadOnlyMemory<byte> piece, CancellationToken cancellationToken)
        {
            HeaderOctets = headerOctets;
            Text.Append(Encoding.Latin1.GetString(piece.Span));
            return ValueTask.FromResult(Text.Length <= 200_000);
        }
    }

    private sealed class Text(byte[] octets) : IOctets
    {
        public long Length => octets.Length;

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination, CancellationToken cancellationToken)
        {
            var piece = octets.AsMemory((int)Math.Min(offset, octets.Length));
            piece = piece[..Math.Min(piece.Length, destination.Length)];
            piece.CopyTo(destination);
            return ValueTask.FromResult(piece.Length);
        }
    }
}
