using MailCluster.Integration.Support;

namespace MailCluster.Integration.Jmap;

/// <summary>The mail client aerc, in a terminal of tmux.</summary>
internal sealed class Aerc : IDisposable
{
    /// <summary>The text of every message that it writes.</summary>
    public const string Text = "Written in aerc";

    private readonly Workplace _home = new();

    /// <param name="accounts">The content of accounts.conf.</param>
    /// <param name="authority">The file of the CA to trust.</param>
    public Aerc(string accounts, string authority)
    {
        Tool.Require("tmux");
        string root = Tool.RequireFolder("aerc-trixie");
        string libraries = Directory.GetDirectories($"{root}/usr/lib", "*-linux-gnu").Single();
        string editor = _home.Write("editor", $"echo '{Text}' >\"$1\"\n");
        string settings = $"""
            [general]
            unsafe-accounts-conf = true
            disable-ipc = true
            log-file = {_home.File("log")}
            log-level = debug
            [ui]
            stylesets-dirs = {root}/usr/share/aerc/stylesets
            [templates]
            template-dirs = {root}/usr/share/aerc/templates
            [viewer]
            pager = cat
            [compose]
            editor = sh {editor}
            [filters]
            text/plain = cat
            """;
        Tmux(
            "new-session", "-d", "-x", "180", "-y", "40", "env", "-i", "PATH=/usr/bin:/bin", "TERM=screen",
            $"HOME={_home.Folder}", $"SSL_CERT_FILE={authority}", Directory.GetFiles(libraries, "ld-linux*").Single(),
            "--library-path", libraries, $"{root}/usr/bin/aerc", "-C", _home.Write("aerc.conf", settings),
            "-A", _home.Write("accounts.conf", accounts), "-B", $"{root}/usr/share/aerc/binds.conf");
    }

    private string Screen => Tmux("capture-pane", "-p");

    public void Run(string command) => Tmux("send-keys", ":" + command, "Enter");

    public void Await(string text, bool isShown = true) => Until.True(
        () => Screen.Contains(text, StringComparison.Ordinal) == isShown,
        $"aerc {(isShown ? "shows" : "no longer shows")} '{text}'",
        state: Describe);

    public string Describe() => Screen + string.Join('\n', File.ReadLines(_home.File("log")).TakeLast(40));

    public void Dispose()
    {
        Tool.Try("tmux", null, "-S", _home.File("socket"), "kill-server");
        _home.Dispose();
    }

    private string Tmux(params string[] words) =>
        Tool.Run("tmux", ["-u", "-f", "/dev/null", "-S", _home.File("socket"), .. words]);
}
