using System.Runtime.InteropServices;
using System.Text;
using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;
using Microsoft.Win32.SafeHandles;

namespace MailCluster.Cluster;

/// <summary>
/// A file that a node keeps locked while it runs. The kernel releases the lock only when the process ends, so whoever
/// locks the same inode in the same boot knows that the incarnation in the file has ended (decision 72).
/// </summary>
internal sealed class IncarnationFile : IIncarnationRecord, IDisposable
{
    public const string Name = "incarnation.lock";

    private const string BootId = "/proc/sys/kernel/random/boot_id";
    private const int RecordBytesMax = 512;

    // From flock(2) and statx(2). struct statx has the same layout on all architectures.
    private const int ExclusiveWithoutWaiting = 2 | 4;
    private const int EmptyPath = 0x1000;
    private const uint InodeMask = 0x100;
    private const int StatxBytes = 256;
    private const int InodeOffset = 32;
    private const int DeviceOffset = 136;

    private readonly SafeFileHandle _file;
    private readonly ILogger _log;
    private readonly string _lockIdentity;
    private readonly string _previous;
    private NodePeer _saved;

    private IncarnationFile(SafeFileHandle file, ILogger log)
    {
        _file = file;
        _log = log;
        _lockIdentity = TakeLock(file);
        var bytes = new byte[RecordBytesMax];
        var length = RandomAccess.Read(file, bytes, 0);
        _previous = Encoding.ASCII.GetString(bytes, 0, length);
    }

    /// <summary>Returns null if another process has the lock, or if the system cannot give the proof.</summary>
    public static IncarnationFile? TryOpen(string directory, ILogger log)
    {
        if (!OperatingSystem.IsLinux())
        {
            return null;
        }

        var path = Path.Combine(directory, Name);
        SafeFileHandle? file = null;
        try
        {
            _ = Directory.CreateDirectory(directory);
            file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            return new(file, log);
        }
        catch (Exception fault) when (
            fault is IOException or UnauthorizedAccessException or EntryPointNotFoundException)
        {
            file?.Dispose();
            ClusterLog.NoIncarnationFile(log, path, fault.Message);
            return null;
        }
    }

    public bool HasEnded(string cluster, NodePeer incarnation) => _previous == Format(cluster, incarnation);

    /// <remarks>It needs no fsync, because a record of an earlier boot proves nothing.</remarks>
    public void Save(string cluster, NodePeer incarnation)
    {
        if (incarnation == _saved)
        {
            return;
        }

        _saved = incarnation;
        try
        {
            var record = Encoding.ASCII.GetBytes(Format(cluster, incarnation));
            RandomAccess.Write(_file, record, 0);
            RandomAccess.SetLength(_file, record.Length);
        }
        catch (IOException fault)
        {
            ClusterLog.NoIncarnationFile(_log, Name, fault.Message);
        }
    }

    /// <summary>Call it only after the node has stopped serving.</summary>
    public void Dispose() => _file.Dispose();

    /// <summary>Returns the lock's identity. .NET takes it too, but can be told not to, and hides errors.</summary>
    private static string TakeLock(SafeFileHandle file)
    {
        var descriptor = (int)file.DangerousGetHandle();
        var facts = new byte[StatxBytes];
        if (Flock(descriptor, ExclusiveWithoutWaiting) != 0 || Statx(descriptor, [0], EmptyPath, InodeMask, facts) != 0)
        {
            throw new IOException($"{Marshal.GetLastPInvokeErrorMessage()}.");
        }

        if (!Guid.TryParse(File.ReadAllText(BootId), out var boot))
        {
            throw new IOException($"{BootId} has no boot id.");
        }

        var device = BitConverter.ToUInt64(facts, DeviceOffset);
        var inode = BitConverter.ToUInt64(facts, InodeOffset);
        return FormattableString.Invariant($"boot {boot} device {device} inode {inode}");
    }

    [DllImport("libc", EntryPoint = "flock", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Flock(int descriptor, int operation);

    [DllImport("libc", EntryPoint = "statx", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Statx(int directory, byte[] path, int flags, uint mask, [Out] byte[] facts);

    private string Format(string cluster, NodePeer node) => FormattableString.Invariant(
        $"{_lockIdentity} cluster {cluster} node {node.Id.Value} incarnation {node.Incarnation.Value}\n");
}
