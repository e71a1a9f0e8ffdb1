namespace MailCluster.Frontend.Options;

/// <summary>CalDAV and CardDAV on the web listeners.</summary>
internal sealed record DavOptions
{
    public bool Enabled { get; init; } = true;

    public bool AllowPlainHttp { get; init; }

    public int MaxRequestsPerUser { get; init; } = 4;

    internal static DavOptions Read(OptionReader reader)
    {
        var preset = new DavOptions();
        return new()
        {
            Enabled = reader.Flag("Enabled", preset.Enabled,
                "Serves CalDAV and CardDAV under /dav/ on the listeners of Web.Bindings."),
            AllowPlainHttp = reader.Flag("AllowPlainHttp", preset.AllowPlainHttp,
                "Accepts logins on requests that are not known to have used HTTPS. Set it only for tests, or behind a "
                + "proxy that terminates TLS and cannot send X-Forwarded-Proto."),
            MaxRequestsPerUser = reader.Number("MaxRequestsPerUser", preset.MaxRequestsPerUser, 1, 1000,
                "How many requests of one user this node handles at once. Further ones wait, so that one user "
                + "cannot take the CPU and memory of the others."),
        };
    }
}
