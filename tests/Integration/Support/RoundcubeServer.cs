using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Runs Debian's Roundcube in PHP's web server, with a private configuration.</summary>
internal sealed partial class RoundcubeServer : IDisposable
{
    private const string Installed = "/var/lib/roundcube/public_html";

    private readonly Process _server;

    /// <param name="sieve">A ManageSieve listener, which turns on the filter page.</param>
    /// <param name="more">PHP code for the end of the configuration.</param>
    public RoundcubeServer(
        Workplace workplace, IPEndPoint imaps, IPEndPoint submission, IPEndPoint? sieve = null, string more = "")
    {
        Tool.Require("php");
        bool isInstalled = File.Exists($"{Installed}/index.php");
        Assert.True(
            isInstalled || !Environment.IsPrivilegedProcess, "roundcube-core is not installed; ./test.sh does that");
        Assert.SkipUnless(isInstalled, "roundcube-core is not installed");
        string configuration = Directory.CreateDirectory(workplace.File("config")).FullName;
        Directory.CreateDirectory(workplace.File("temp"));
        foreach (string preset in (string[])["defaults.inc.php", "mimetypes.php"])
        {
            File.CreateSymbolicLink(Path.Combine(configuration, preset), $"/etc/roundcube/{preset}");
        }

        File.WriteAllText(Path.Combine(configuration, "config.inc.php"), $"""
            <?php
            $any = ['ssl' => ['verify_peer' => false, 'verify_peer_name' => false]];
            $config = [
                'db_dsnw' => 'sqlite:///{workplace.File("database")}?mode=0600',
                'imap_host' => 'ssl://{imaps}', 'imap_conn_options' => $any,
                'smtp_host' => 'tls://{submission}', 'smtp_conn_options' => $any,
                'smtp_user' => '%u', 'smtp_pass' => '%p',
                'des_key' => 'twenty-four octets of it', 'enable_spellcheck' => false,
                'plugins' => [{(sieve is null ? "" : "'managesieve'")}],
                'managesieve_host' => 'tls://{sieve}', 'managesieve_conn_options' => $any,
                'search_mods' => ['*' => ['text' => 1]], 'refresh_interval' => 0,
                'language' => 'en_US', 'display_next' => false,
                'log_dir' => '{workplace.File("temp")}/', 'temp_dir' => '{workplace.File("temp")}/',
            ];
            {more}
            """ + "\n");
        ProcessStartInfo start = new("php", ["-S", $"{IPAddress.Loopback}:0", "-t", Installed])
        {
            RedirectStandardError = true,
        };
        start.Environment["ROUNDCUBE_CONFIG_DIR"] = configuration;
        _server = new Process { StartInfo = start };
        // "... Development Server (http://127.0.0.1:43173) started"
        TaskCompletionSource<string> started = new();
        _server.ErrorDataReceived += (_, line) => started.TrySetResult(line.Data ?? "");
        _server.Start();
        _server.BeginErrorReadLine();
        string text = started.Task.GetAwaiter().GetResult();
        Address = new Uri(HttpAddress().Match(text).Value);
    }

    public Uri Address { get; }

    public void Dispose()
    {
        _server.Kill(entireProcessTree: true);
        _server.WaitForExit();
        _server.Dispose();
    }

    [GeneratedRegex(@"http://[^)]+")]
    private static partial Regex HttpAddress();
}
