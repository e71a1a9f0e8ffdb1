namespace MailCluster.Actors.Storage;

/// <summary>
/// The failure of a read whose body has been deleted. A long command or job meets it if a message was erased after the
/// folder was listed. The reader then skips the message, as the store is available.
/// </summary>
internal static class DeletedBody
{
    public static StoreUnavailableException Failure(long body) =>
        new($"Body {body} is not in the store.", new KeyNotFoundException());

    public static bool IsBodyDeleted(this StoreUnavailableException failure) =>
        failure.InnerException is KeyNotFoundException;
}
