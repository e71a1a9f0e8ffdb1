namespace MailCluster.Shared.Mime;

/// <summary>Removes header fields from a message while its bytes stream by, in bounded memory.</summary>
internal interface IHeaderFilter
{
    /// <summary>The header has ended and all output was read: the rest of the message can bypass the filter.</summary>
    bool IsOver { get; }

    /// <param name="octets">The next bytes of the message, without dot-stuffing.</param>
    void Add(ReadOnlySpan<byte> octets);

    /// <returns>The number of bytes written; 0 when the filter needs more input.</returns>
    int Read(Span<byte> destination);

    /// <summary>Marks the end of the message and releases the bytes that were held back.</summary>
    void End();
}
