using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Frontend.Admin;

namespace MailCluster.Import;

/// <summary>The mailbox that gets the messages of an <see cref="ImportRun"/>, by the API or inside a node.</summary>
/// <exception cref="CommandException">Thrown by any method if the node refuses or does not answer.</exception>
internal interface IImportTarget
{
    Task<UploadAnswer> UploadAsync(MultipartContent messages, long octets, CancellationToken cancellationToken);

    /// <returns>The number of messages that were moved.</returns>
    Task<long> MoveAsync(IReadOnlyList<MovedMessage> moves, CancellationToken cancellationToken);
}
