namespace MailCluster.Frontend.Commands.Init;

/// <summary>The part of "init --rspamd" that concerns rspamd's own configuration.</summary>
internal static class RspamdSetup
{
    private const string FileName = "rspamd.conf.override";

    /// <summary>The lines that init prints without "--rspamd".</summary>
    public static string[] Recommendation =>
    [
        "If you host mail for others, we recommend rspamd. The built-in classifier misses most junk from",
        "new domains that pass DMARC. To add rspamd, install it and set Junk.Rspamd (see junk.md).",
        "",
    ];

    /// <summary>Writes the file beside the node's configuration. A file that is already there is kept.</summary>
    public static async Task WriteAsync(ConfigurationTarget target)
    {
        if (!Path.Exists(PathOf(target)))
        {
            await using var source = typeof(RspamdSetup).Assembly.GetManifestResourceStream(FileName)!;
            await using var file = File.Create(PathOf(target));
            File.SetUnixFileMode(file.SafeFileHandle, ConfigurationTarget.Readable);
            await source.CopyToAsync(file);
        }
    }

    public static string[] Steps(ConfigurationTarget target) =>
    [
        "Incoming mail is deferred until rspamd runs. On Debian and Ubuntu:",
        "  sudo apt-get install rspamd redis-server",
        $"  sudo cp '{PathOf(target).Replace("'", "'\\''", StringComparison.Ordinal)}' /etc/rspamd/",
        "  sudo systemctl restart rspamd",
        "That file turns off rspamd's public feeds, whose free use excludes commercial hosts.",
        "",
    ];

    private static string PathOf(ConfigurationTarget target) =>
        Path.Combine(Path.GetDirectoryName(target.FullPath)!, FileName);
}
