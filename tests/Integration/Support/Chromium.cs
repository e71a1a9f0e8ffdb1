using PuppeteerSharp;

namespace MailCluster.Integration.Support;

/// <summary>Runs Debian's Chromium without its user interface. It can reach only 127.0.0.1.</summary>
internal static class Chromium
{
    public const string Program = "chromium-headless-shell";

    public static IReadOnlyList<string> Switches { get; } =
    [
        // The sandbox does not start for root.
        "--no-sandbox", "--disable-gpu", "--no-first-run",
        // The rule applies to addresses as well as to names. Passkeys need a name, so localhost means 127.0.0.1.
        "--host-resolver-rules=MAP localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--no-proxy-server",
        "--disable-background-networking", "--disable-component-update", "--disable-sync",
    ];

    public static Task<IBrowser> StartAsync(Workplace workplace)
    {
        Tool.Require(Program);
        return Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = $"/usr/bin/{Program}",
            HeadlessMode = HeadlessMode.Shell,
            // Quote the switches, because Puppeteer joins them into one command line.
            Args = [.. Switches.Select(each => $"\"{each}\""), "about:blank"],
            UserDataDir = workplace.File("browser"),
            DefaultViewport = new ViewPortOptions { Width = 1280, Height = 720 },
            Timeout = 90_000,
        });
    }
}
