namespace MailCluster.Integration.Support;

/// <summary>A file system of a given size, in memory. Needs root.</summary>
internal sealed class SmallDisk : IDisposable
{
    private const int Block = 4096;

    public SmallDisk(Workplace workplace, string size)
    {
        Folder = Directory.CreateDirectory(workplace.File("disk")).FullName;
        Tool.Run("mount", "-t", "tmpfs", "-o", $"size={size}", "tmpfs", Folder);
    }

    public string Folder { get; }

    private string Ballast => Path.Combine(Folder, "ballast");

    /// <summary>Fills the disk completely.</summary>
    public void FillUp()
    {
        using FileStream ballast = new(Ballast, FileMode.Append);
        byte[] block = new byte[Block];
        try
        {
            while (true)
            {
                ballast.Write(block);
                ballast.Flush();
            }
        }
        catch (IOException)
        {
            // The disk is full.
        }
    }

    /// <summary>Fills the disk until only this many bytes are free.</summary>
    public void FillUpTo(long freeOctets) =>
        File.WriteAllBytes(Ballast, new byte[new DriveInfo(Folder).AvailableFreeSpace - freeOctets]);

    public void Free() => File.Delete(Ballast);

    public void Dispose() => Tool.Try("umount", null, "-l", Folder);
}
