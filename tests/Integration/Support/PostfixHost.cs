using System.Diagnostics;
using System.Net;
using System.Text;

namespace MailCluster.Integration.Support;

/// <summary>
/// A real Postfix with its own configuration and queue. It delivers all mail for one domain into one Maildir, and sends
/// mail only where a test's transport table says.
/// </summary>
internal sealed class PostfixHost : IDisposable
{
    private readonly Workplace _workplace = new();
    private readonly string _configuration;
    private readonly string _log;
    private readonly Process _master;

    /// <param name="mailboxes">The lookup table of recipients. By default, every address exists.</param>
    /// <param name="settings">Lines for main.cf, which replace the defaults.</param>
    public PostfixHost(IPEndPoint at, string domain, string mailboxes = "static:box/", params string[] settings)
    {
        Tool.RequireRoot();
        Tool.Require("postfix");
        // Postfix's own users must be able to read the parent directories.
        Tool.Run("chmod", "755", _workplace.Folder);
        _configuration = Directory.CreateDirectory(_workplace.File("etc")).FullName;
        _log = _workplace.File("log");
        string state = Owned("state");
        string mail = Owned("mail");
        Directory.CreateDirectory(_workplace.File("queue"));
        File.WriteAllText(Path.Combine(_configuration, "main.cf"), $"""
            compatibility_level = 3.6
            queue_directory = {_workplace.File("queue")}
            data_directory = {state}
            maillog_file = {_log}
            maillog_file_prefixes = {_workplace.Folder}
            myhostname = postfix.example.test
            mydestination =
            mynetworks =
            inet_interfaces = 127.0.0.1
            inet_protocols = ipv4
            smtpd_peername_lookup = no
            local_header_rewrite_clients =
            smtpd_relay_restrictions = reject_unauth_destination
            notify_classes =
            alias_maps =
            alias_database =
            default_transport = error:nothing leaves this host
            relay_transport = error:nothing leaves this host
            virtual_mailbox_domains = {domain}
            virtual_mailbox_base = {mail}
            virtual_mailbox_maps = {mailboxes}
            virtual_uid_maps = static:{IdOf("-u")}
            virtual_gid_maps = static:{IdOf("-g")}
            smtp_dns_support_level = disabled
            """ + "\n");
        File.WriteAllText(Path.Combine(_configuration, "master.cf"), $"""
            {at} inet n - n - - smtpd
            postlog unix-dgram n - n - 1 postlogd
            cleanup unix n - n - 0 cleanup
            qmgr unix n - n 300 1 qmgr
            rewrite unix - - n - - trivial-rewrite
            bounce unix - - n - 0 bounce
            defer unix - - n - 0 bounce
            trace unix - - n - 0 bounce
            proxymap unix - - n - - proxymap
            error unix - - n - - error
            retry unix - - n - - error
            virtual unix - n n - - virtual
            anvil unix - - n - 1 anvil
            smtp unix - - n - - smtp
            scache unix - - n - 1 scache
            """ + "\n");
        Array.ForEach(settings, setting => Tool.Run("postconf", "-c", _configuration, "-e", setting));
        _master = Process.Start(new ProcessStartInfo("postfix", ["-c", _configuration, "start-fg"])
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
        })!;
        Until.True(() => Listening.At(at) || _master.HasExited, "Postfix listens");
        Xunit.Assert.False(_master.HasExited, $"Postfix has ended:\n{ReadLog()}");
    }

    public bool IsQueueEmpty => ((string[])["incoming", "active", "deferred"]).All(
        name => Directory.GetFiles(_workplace.File($"queue/{name}"), "*", SearchOption.AllDirectories).Length == 0);

    /// <summary>The command only sends a signal, so this waits until the master process has received it.</summary>
    public void Reload()
    {
        int start = ReadLog().Length;
        Tool.Run("postfix", "-c", _configuration, "reload");
        Until.True(
            () => ReadLog()[start..].Contains("reload -- version", StringComparison.Ordinal), "Postfix has reloaded",
            state: ReadLog);
    }

    /// <summary>Returns the messages with LF line endings, including the fields that Postfix prepends.</summary>
    public List<string> Messages()
    {
        string folder = _workplace.File("mail/box/new");
        return Directory.Exists(folder)
            ? [.. Directory.GetFiles(folder).Select(file => File.ReadAllText(file, Encoding.Latin1))] : [];
    }

    public string LogForFailure() => ReadLog();

    public void Dispose()
    {
        Tool.Try("postfix", null, "-c", _configuration, "stop");
        _master.WaitForExit(TimeSpan.FromSeconds(20));
        _master.Dispose();
        _workplace.Dispose();
    }

    private static string IdOf(string which) => Tool.Run("id", which, "postfix").Trim();

    private string Owned(string name)
    {
        string folder = Directory.CreateDirectory(_workplace.File(name)).FullName;
        Tool.Run("chown", "postfix", folder);
        return folder;
    }

    private string ReadLog() => File.Exists(_log) ? File.ReadAllText(_log) : "";
}
