using MailCluster.Import.Passes;

namespace MailCluster.Import.OldMail;

/// <summary>A message in a window of the old server, with what its mark tells.</summary>
/// <param name="Folder">The folder here that it was copied to. It is 0 if unknown, and null for a new message.</param>
internal sealed record ListedMessage(SourceMessage Message, int? Folder = null, MessageNote? Note = null);
