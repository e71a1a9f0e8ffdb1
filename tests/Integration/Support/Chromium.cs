using PuppeteerSharp;

namespace MailCluster.Integration.Support;

/// <summary>Debian's Chromium without a window. It reaches 127.0.0.1 and nothing else.</summary>
internal static class Chromium
{
    public static IReadOnlyList<string> Switches { get; } =
    [
        // The sandbox does not start for root.
        "--no-sandbox", "--disable-gpu", "--no-first-run",
        // The rule holds for addresses as well as for names.
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--no-proxy-server",
        "--disable-background-networking", "--disable-component-update", "--disable-sync",
    ];

    public static Task<IBrowser> StartAsync(Workplace workplace)
    {
        Tool.Require("chromium");
        return Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = "/usr/bin/chromium",
            // Puppeteer joins them into one command line.
            Args = [.. Switches.Select(each => $"\"{each}\"")],
            UserDataDir = workplace.File("browser"),
            DefaultViewport = new ViewPortOptions { Width = 1280, Height = 720 },
            Timeout = 90_000,
        });
    }
}
