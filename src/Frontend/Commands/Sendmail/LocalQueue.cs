using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Win32.SafeHandles;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>
/// The queue of sendmail. Every user can add a file to "incoming", but cannot list that directory. Its sticky bit
/// protects the files of others, and its setgid bit gives each file the group of the queue's owner, who alone can
/// read it. No program has special privileges. Users control the files, so reading trusts nothing about them.
/// </summary>
internal sealed partial class LocalQueue(string root)
{
    private const string Magic = "MailCluster sendmail 1";
    private const int CloseOnExec = 0x80000;
    private const UnixFileMode Own = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode Private = Own | UnixFileMode.UserExecute;

    private const UnixFileMode DropBox = Private | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute
        | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute | UnixFileMode.StickyBit | UnixFileMode.SetGroup;

    public string Incoming { get; } = Path.Combine(root, "incoming");

    /// <summary>Messages whose remaining recipients were all refused permanently.</summary>
    public string Refused { get; } = Path.Combine(root, "refused");

    /// <summary>The last reply for each recipient of a message that has been tried.</summary>
    private string Status { get; } = Path.Combine(root, "status");

    /// <summary>
    /// False for a file that is still being written, and for anything else that a user has put there.
    /// </summary>
    public static bool IsMessage(string path) => MessageName().IsMatch(Path.GetFileName(path));

    /// <summary>Returns the message and the user id of its file, or null if the file is not a message.</summary>
    /// <exception cref="IOException">The file cannot be read at the moment.</exception>
    public static (LocalMessage Message, uint User)? Read(string path, long bytesMax)
    {
        if (ReadFile(path, bytesMax) is not var (bytes, user))
        {
            return null;
        }

        return bytes.AsSpan().IndexOf("\n\n"u8) is > 0 and var end
            && Encoding.UTF8.GetString(bytes, 0, end).Split('\n') is [Magic, ['<', .. var sender, '>'], _, ..] lines
            && lines.Length - 2 <= LocalMessage.RecipientsMax && !lines.Any(static line => line.Any(char.IsControl))
            ? (new(sender, lines[2..], bytes[(end + 2)..]), user) : null;
    }

    /// <summary>Creates the missing directories. Only the queue's owner calls it.</summary>
    public void Create()
    {
        Directory.CreateDirectory(Incoming, Private);
        if (File.GetUnixFileMode(Incoming) != DropBox)
        {
            File.SetUnixFileMode(Incoming, DropBox);
        }

        Directory.CreateDirectory(Refused, Private);
        Directory.CreateDirectory(Status, Private);
    }

    /// <summary>Returns when the message is on the disk.</summary>
    public void Add(LocalMessage message, DateTimeOffset now)
    {
        var name = $"{now.ToUnixTimeMilliseconds():x12}{RandomNumberGenerator.GetHexString(32, lowercase: true)}";
        var (path, partial) = (Path.Combine(Incoming, name), Path.Combine(Incoming, name + ".tmp"));
        using var file = new FileStream(
            partial,
            new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = Own });
        try
        {
            // The mode at creation is subject to the umask.
            File.SetUnixFileMode(file.SafeFileHandle, Own | UnixFileMode.GroupRead);
            file.Write(Encoding.UTF8.GetBytes(
                $"{Magic}\n<{message.Sender}>\n{string.Join('\n', message.Recipients)}\n\n"));
            file.Write(message.Content);
            file.Flush(flushToDisk: true);
            File.Move(partial, path, overwrite: true);
        }
        catch (IOException)
        {
            File.Delete(partial);
            throw;
        }

        // Users cannot open the directory to sync it. Changing the inode makes this sync commit the rename too.
        File.SetLastWriteTimeUtc(file.SafeFileHandle, now.UtcDateTime);
        file.Flush(flushToDisk: true);
    }

    /// <summary>
    /// Returns null while another process delivers the queue. The directory is locked, because a lock file that root
    /// has created could be unreadable for the queue's owner.
    /// </summary>
    public SafeFileHandle? TryLock()
    {
        var descriptor = Open([.. Encoding.UTF8.GetBytes(Status), 0], CloseOnExec);
        if (descriptor < 0)
        {
            throw new UnauthorizedAccessException($"{Status}: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        // The operation is LOCK_EX | LOCK_NB.
        var directory = new SafeFileHandle(descriptor, ownsHandle: true);
        if (Flock(descriptor, 2 | 4) == 0)
        {
            return directory;
        }

        directory.Dispose();
        return null;
    }

    /// <summary>Root calls this too, so it follows no link that the queue's owner has made.</summary>
    public Dictionary<string, string> RepliesOf(string path)
    {
        Dictionary<string, string> replies = [];
        if (File.Exists(StatusOf(path)) && ReadFile(StatusOf(path), Array.MaxLength) is var (bytes, _))
        {
            foreach (var line in Encoding.UTF8.GetString(bytes).Split('\n'))
            {
                if (line.Split('\t', 2) is [var recipient, [_, ..] reply])
                {
                    replies[recipient] = reply;
                }
            }
        }

        return replies;
    }

    /// <summary>The time of the last attempt, which is in the distant past for a new message.</summary>
    public DateTime TriedAt(string path) => File.GetLastWriteTimeUtc(StatusOf(path));

    public void Save(string path, Dictionary<string, string> replies)
    {
        var partial = Path.Combine(Status, "new");
        File.Delete(partial);
        using (var file = new FileStream(partial, FileMode.CreateNew, FileAccess.Write))
        {
            // The queue's owner must be able to read what root has written. The directory is private.
            File.SetUnixFileMode(file.SafeFileHandle, Own | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
            file.Write(Encoding.UTF8.GetBytes(
                string.Concat(replies.Select(static one => $"{one.Key}\t{one.Value}\n"))));
            file.Flush(flushToDisk: true);
        }

        File.Move(partial, StatusOf(path), overwrite: true);
    }

    public void Remove(string path)
    {
        File.Delete(path);
        if (IsMessage(path))
        {
            File.Delete(StatusOf(path));
        }
    }

    /// <summary>Returns the content and the owner of a regular file, or null for anything else.</summary>
    private static (byte[] Bytes, uint User)? ReadFile(string path, long bytesMax)
    {
        // O_NONBLOCK is for a FIFO, and O_NOFOLLOW for a symbolic link.
        var noFollow = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 0x20000
            : 0x8000;
        var descriptor = Open([.. Encoding.UTF8.GetBytes(path), 0], 0x800 | noFollow | CloseOnExec);
        if (descriptor < 0)
        {
            // ELOOP is a symbolic link, and ENXIO a socket.
            return Marshal.GetLastPInvokeError() is 40 or 6 ? null
                : throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        }

        // struct statx has the same layout on all architectures. The flag is AT_EMPTY_PATH.
        using var file = new SafeFileHandle(descriptor, ownsHandle: true);
        var facts = new byte[256];
        if (Statx(descriptor, [0], 0x1000, 0x7FF, facts) != 0)
        {
            throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        }

        var (isRegular, length) = (BitConverter.ToUInt16(facts, 28) >> 12 == 8, BitConverter.ToInt64(facts, 40));
        if (!isRegular || length > bytesMax)
        {
            return isRegular ? throw new IOException("The file is larger than MaxMessageSize allows") : null;
        }

        using var stream = new FileStream(file, FileAccess.Read);
        var bytes = new byte[length];
        stream.ReadExactly(bytes);
        return (bytes, BitConverter.ToUInt32(facts, 20));
    }

    [DllImport("libc", EntryPoint = "flock")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Flock(int descriptor, int operation);

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "statx", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Statx(int directory, byte[] path, int flags, uint mask, [Out] byte[] facts);

    [GeneratedRegex(@"\A[0-9a-f]{44}\z")]
    private static partial Regex MessageName();

    private string StatusOf(string path) => Path.Combine(Status, Path.GetFileName(path) + ".replies");
}
