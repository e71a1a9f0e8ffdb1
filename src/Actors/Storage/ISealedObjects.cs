namespace MailCluster.Actors.Storage;

/// <summary>
/// Keeps derived data, such as index files, compressed and encrypted in the object store. These objects are not part
/// of a backup, and their owner deletes them. A name consists of ASCII letters, digits, "-", "." and "/".
/// </summary>
/// <remarks>Every method throws <see cref="StoreUnavailableException"/> if the object store fails.</remarks>
internal interface ISealedObjects
{
    /// <summary>False during an outage, in a trial restore, and with Store.Objects.ReadOnly.</summary>
    bool IsWritable { get; }

    /// <param name="content">A seekable stream, which is stored from its position to its end.</param>
    Task PutAsync(string name, Stream content, CancellationToken cancellationToken);

    /// <summary>Returns false if the object is missing or damaged. The target must then be discarded.</summary>
    Task<bool> GetAsync(string name, Stream target, CancellationToken cancellationToken);

    Task DeleteAsync(string name, CancellationToken cancellationToken);

    /// <summary>Returns the next names with this prefix in ordinal order. The list is empty at the end.</summary>
    Task<IReadOnlyList<string>> ListAsync(string prefix, string? after, CancellationToken cancellationToken);
}
