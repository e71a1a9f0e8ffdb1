namespace MailCluster.Frontend.Import;

/// <param name="Content">As it is to be stored.</param>
/// <param name="Octets">As the source has them, unpacked.</param>
internal sealed record OpenedMessage(Stream Content, long Octets);
