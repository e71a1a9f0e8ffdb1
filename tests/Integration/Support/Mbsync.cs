using System.Diagnostics;
using System.Net;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>A Maildir that mbsync keeps in sync with a mailbox.</summary>
internal sealed class Mbsync
{
    private readonly string _folder;
    private int _made;

    public Mbsync(string folder, IPEndPoint imaps, string certificate, int user)
    {
        _folder = folder;
        Directory.CreateDirectory(Path.Combine(folder, "mail"));
        Serve(imaps, certificate, user);
    }

    /// <summary>Sets the server and user for the following runs.</summary>
    public void Serve(IPEndPoint imaps, string certificate, int user) =>
        File.WriteAllText(Path.Combine(_folder, "rc"), $"""
            IMAPStore far
            Host {imaps.Address}
            Port {imaps.Port}
            User {Node.User(user)}
            Pass {Node.Password(user)}
            SSLType IMAPS
            Timeout 90
            CertificateFile {certificate}

            MaildirStore near
            Path {_folder}/mail/
            Inbox {_folder}/mail/INBOX
            SubFolders Verbatim

            Channel all
            Far :far:
            Near :near:
            Patterns *
            Create Both
            Expunge Both
            SyncState *
            """ + "\n");

    public void Run()
    {
        ToolResult result = Try();
        Assert.True(result.ExitCode == 0, result.Output);
    }

    public ToolResult Try()
    {
        ProcessStartInfo start = new("mbsync", ["-c", Path.Combine(_folder, "rc"), "all"]);
        start.Environment["HOME"] = _folder;
        return Tool.Try(start, null);
    }

    /// <summary>Returns the subjects in a folder, sorted.</summary>
    public string[] Subjects(string folder) => [.. Files(folder).Select(SubjectOf).Order(StringComparer.Ordinal)];

    public void Add(string folder, string subject)
    {
        foreach (string part in (string[])["cur", "new", "tmp"])
        {
            Directory.CreateDirectory(Path.Combine(_folder, "mail", folder, part));
        }

        File.WriteAllText(
            Path.Combine(_folder, "mail", folder, "cur", $"{++_made}.near:2,"), $"Subject: {subject}\n\nhello\n");
    }

    /// <param name="flags">Maildir flag letters, sorted: F flagged, S seen, T deleted.</param>
    public void Flag(string folder, string subject, string flags)
    {
        string file = Find(folder, subject);
        File.Move(file, $"{CurrentName(file).Split(":2,")[0]}:2,{flags}");
    }

    public void Move(string from, string subject, string to) => File.Move(
        Find(from, subject), Path.Combine(_folder, "mail", to, "cur", $"{++_made}.moved:2,"));

    private static string CurrentName(string file) =>
        Path.Combine(Path.GetDirectoryName(Path.GetDirectoryName(file))!, "cur", Path.GetFileName(file));

    private static string SubjectOf(string file) => File.ReadLines(file)
        .First(line => line.StartsWith("Subject: ", StringComparison.Ordinal))["Subject: ".Length..];

    private string Find(string folder, string subject) => Files(folder).Single(file => SubjectOf(file) == subject);

    private IEnumerable<string> Files(string folder) => ((string[])["cur", "new"])
        .SelectMany(part => Directory.GetFiles(Path.Combine(_folder, "mail", folder, part)));
}
