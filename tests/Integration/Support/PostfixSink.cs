using System.Diagnostics;
using System.Net;
using System.Text;

namespace MailCluster.Integration.Support;

/// <summary>Postfix's smtp-sink, which writes each message into a file as it comes.</summary>
internal sealed class PostfixSink : IDisposable
{
    private readonly string _folder;
    private readonly Process _process;

    public PostfixSink(IPEndPoint at, Workplace workplace)
    {
        Tool.Require("smtp-sink");
        _folder = Directory.CreateDirectory(workplace.File("sink")).FullName;
        List<string> words = ["-d", Path.Combine(_folder, "mail."), $"{at}", "100"];
        if (Environment.IsPrivilegedProcess)
        {
            // smtp-sink does not run as root, and by default only root can enter these directories.
            Tool.Run("chmod", "755", workplace.Folder);
            Tool.Run("chmod", "777", _folder);
            words.InsertRange(0, ["-u", "nobody"]);
        }

        _process = Process.Start(new ProcessStartInfo("/usr/sbin/smtp-sink", words))!;
        Until.True(() => Listening.At(at), "smtp-sink listens");
    }

    /// <summary>Returns the messages with LF line endings, including the fields that smtp-sink prepends.</summary>
    public List<string> Messages() =>
        [.. Directory.GetFiles(_folder).Select(file => File.ReadAllText(file, Encoding.Latin1))];

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
