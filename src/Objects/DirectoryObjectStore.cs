using System.Runtime.InteropServices;
using MailCluster.Actors.Storage;
using Microsoft.Win32.SafeHandles;

namespace MailCluster.Objects;

/// <summary>
/// Keeps each object as a file. An unmounted volume counts as an outage: the root directory is never created, and one
/// without the owner marker is taken for an empty mount point.
/// </summary>
internal sealed partial class DirectoryObjectStore(string directory) : IObjectStore
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Limits the threads that a hanging network file system can block.</summary>
    private readonly SemaphoreSlim _threads = new(16);

    private readonly string _root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));

    /// <summary>The time limit of an operation. Each MiB that it transfers adds a second.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) => RunAsync(
        stop =>
        {
            RequireMarker(name);

            // An interrupted write leaves a file beside the object's name, which the audit reports as an orphan.
            var (path, partial) = (PathOf(name), $"{PathOf(name)}.{Guid.NewGuid():N}.partial");
            CreateDirectory(Path.GetDirectoryName(path)!);
            try
            {
                using (var file = PrivateFiles.Create(partial))
                {
                    content.Position = 0;
                    content.CopyTo(file);
                    file.Flush(flushToDisk: true);
                }

                stop.ThrowIfCancellationRequested();
                File.Move(partial, path, overwrite: true);
            }
            finally
            {
                File.Delete(partial);
            }

            SyncDirectory(Path.GetDirectoryName(path)!);
            return true;
        },
        content.Length, cancellationToken);

    public Task<long?> GetAsync(
        string name, long offset, long octets, Stream target, CancellationToken cancellationToken) => RunAsync<long?>(
        stop =>
        {
            try
            {
                using var file = new FileStream(PathOf(name), FileMode.Open, FileAccess.Read, FileShare.ReadWrite, 0);
                file.Position = offset;
                var buffer = new byte[Math.Min(octets, 64 * 1024)];
                for (var left = octets; file.Read(buffer, 0, (int)Math.Min(left, buffer.Length)) is > 0 and var count;)
                {
                    stop.ThrowIfCancellationRequested();
                    target.Write(buffer, 0, count);
                    left -= count;
                }

                return file.Length;
            }
            catch (IOException absent) when (absent is FileNotFoundException or DirectoryNotFoundException)
            {
                RequireMarker(name);
                return null;
            }
        },
        octets, cancellationToken);

    public Task<long?> SizeAsync(string name, CancellationToken cancellationToken) => RunAsync<long?>(
        _ =>
        {
            if (new FileInfo(PathOf(name)) is { Exists: true } file)
            {
                return file.Length;
            }

            RequireMarker(name);
            return null;
        },
        0, cancellationToken);

    public Task DeleteAsync(string name, CancellationToken cancellationToken) => RunAsync(
        _ =>
        {
            if (Directory.Exists(Path.GetDirectoryName(PathOf(name))))
            {
                File.Delete(PathOf(name));
            }

            return true;
        },
        0, cancellationToken);

    public Task<IReadOnlyList<ListedObject>> ListAsync(
        string prefix, string? after, CancellationToken cancellationToken) => RunAsync<IReadOnlyList<ListedObject>>(
        _ => [.. Walk(new(_root), "", prefix, after ?? "").Take(ObjectStores.ListedMax)], 0, cancellationToken);

    public void Dispose()
    {
        // The semaphore has no handle, and an operation that hangs may still release it.
    }

    /// <summary>Visits only the directories that can hold names with the prefix after the given name.</summary>
    private static IEnumerable<ListedObject> Walk(DirectoryInfo folder, string path, string prefix, string after) =>
        folder.EnumerateFileSystemInfos()
            .Select(entry => (Entry: entry, Name: path + entry.Name + (entry is DirectoryInfo ? "/" : "")))
            .Where(each => IsWithin(each.Name, prefix) || (each.Entry is DirectoryInfo && IsWithin(prefix, each.Name)))
            .Where(each => string.CompareOrdinal(each.Name, after) > 0
                || (each.Entry is DirectoryInfo && IsWithin(after, each.Name)))
            .OrderBy(static each => each.Name, StringComparer.Ordinal)
            .SelectMany(each => each.Entry is DirectoryInfo inner ? Walk(inner, each.Name, prefix, after)
                : each.Entry is FileInfo { Exists: true } file ? [new ListedObject(each.Name, file.Length)] : []);

    private static bool IsWithin(string name, string prefix) => name.StartsWith(prefix, StringComparison.Ordinal);

    /// <summary>A new name survives a power loss only after its directory is synced. .NET cannot open one.</summary>
    private static void SyncDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        var descriptor = Open(path, 0);
        if (descriptor < 0)
        {
            throw new IOException($"{path} cannot be opened: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        RandomAccess.FlushToDisk(handle);
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    /// <summary>Runs one at a time, so that nobody writes into a new directory before its name is durable.</summary>
    private void CreateDirectory(string path)
    {
        lock (_threads)
        {
            if (path != _root && !Directory.Exists(path))
            {
                CreateDirectory(Path.GetDirectoryName(path)!);
                _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(path)
                    : Directory.CreateDirectory(path, OwnerOnly | UnixFileMode.UserExecute);
                SyncDirectory(Path.GetDirectoryName(path)!);
            }
        }
    }

    private void RequireMarker(string name)
    {
        if (name != ObjectStores.MarkerName && !File.Exists(PathOf(ObjectStores.MarkerName)))
        {
            throw new IOException($"The file {ObjectStores.MarkerName} is missing in {_root}. Check the mount.");
        }
    }

    private string PathOf(string name) => name.Split('/').Contains("..") || Path.IsPathRooted(name)
        ? throw new IOException($"\"{name}\" is not the name of an object.")
        : Path.Combine(_root, name);

    private async Task<T> RunAsync<T>(Func<CancellationToken, T> work, long octets, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Timeout + TimeSpan.FromSeconds(octets >> 20));
        var stop = deadline.Token;
        try
        {
            await _threads.WaitAsync(stop).ConfigureAwait(false);
            return await Task.Run(Work, CancellationToken.None).WaitAsync(stop).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new ObjectStoreException(ObjectFault.Unavailable, "The file system did not answer in time.");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ObjectStoreException(ObjectFault.Unavailable, $"{failure.Message.TrimEnd('.')}.", failure);
        }

        T Work()
        {
            try
            {
                return Directory.Exists(_root) ? work(stop)
                    : throw new IOException($"The directory {_root} does not exist.");
            }
            finally
            {
                _ = _threads.Release();
            }
        }
    }
}
