namespace MailCluster.Integration.Support;

/// <summary>A temporary directory that is deleted when the test ends.</summary>
internal sealed class Workplace : IDisposable
{
    public Workplace()
    {
        Folder = Directory.CreateTempSubdirectory("mailcluster-").FullName;
    }

    public string Folder { get; }

    public string DataDirectory => Path.Combine(Folder, "data");

    public string File(string name) => Path.Combine(Folder, name);

    public string Write(string name, string text)
    {
        string path = File(name);
        System.IO.File.WriteAllText(path, text);
        return path;
    }

    public void Dispose()
    {
        try
        {
            Directory.Delete(Folder, recursive: true);
        }
        catch (IOException)
        {
            // An exiting process may still hold a file open. Leave it to the system's temporary file cleanup.
        }
    }
}
