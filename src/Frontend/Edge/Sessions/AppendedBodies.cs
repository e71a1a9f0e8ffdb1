using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Frontend.Edge.Sessions;

internal static class AppendedBodies
{
    /// <summary>Finishes staging the messages of an APPEND, and returns the operations that commit them.</summary>
    /// <exception cref="StoreUnavailableException">A message could not be staged.</exception>
    public static async ValueTask<ImmutableArray<StoreOperation.InsertBody>> FinishAsync(
        IBodyStore store, IEnumerable<BodySpool> messages)
    {
        ImmutableArray<StoreOperation.InsertBody> bodies =
        [
            .. messages.Select(static message => new StoreOperation.InsertBody(
                message.Body, message.Head, message.StoredOctets, message.Chunks)),
        ];
        foreach (var body in bodies)
        {
            if (!await store.FinishStagingAsync(body.Body, body.Head).ConfigureAwait(false))
            {
                throw new StoreUnavailableException("An appended message could not be staged.");
            }
        }

        return bodies;
    }
}
