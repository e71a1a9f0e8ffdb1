namespace MailCluster.Import;

/// <param name="Content">The message in the form in which it will be stored.</param>
/// <param name="Octets">The message's uncompressed size in the source.</param>
internal sealed record OpenedMessage(Stream Content, long Octets);
