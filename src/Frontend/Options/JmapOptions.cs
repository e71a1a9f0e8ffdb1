using System.Collections.Immutable;

namespace MailCluster.Frontend.Options;

/// <summary>JMAP on the web listeners.</summary>
internal sealed record JmapOptions
{
    public bool Enabled { get; init; }

    public bool IsEnabledSet { get; init; }

    public bool AllowPlainHttp { get; init; }

    public ImmutableArray<string> AllowedOrigins { get; init; } = [];

    public int MaxRequestsPerUser { get; init; } = 8;

    /// <summary>The default is the minimum that RFC 8620 §2 suggests.</summary>
    public long MaxUploadSize { get; init; } = 50_000_000;

    public string? SubmissionBinding { get; init; }

    internal static JmapOptions Read(OptionReader reader, SmtpOptions smtp)
    {
        var preset = new JmapOptions();
        return new()
        {
            Enabled = reader.Flag("Enabled", preset.Enabled,
                "Serves JMAP at /.well-known/jmap and under /jmap/ on the listeners of Web.Bindings. Set it on all "
                + "nodes."),
            IsEnabledSet = reader.IsSet("Enabled"),
            AllowPlainHttp = reader.Flag("AllowPlainHttp", preset.AllowPlainHttp,
                "Accepts logins on requests that are not known to have used HTTPS. Set it only for tests."),
            AllowedOrigins = ReadOrigins(reader),
            SubmissionBinding = ReadSubmissionBinding(reader, smtp),
            MaxRequestsPerUser = reader.Number("MaxRequestsPerUser", preset.MaxRequestsPerUser, 1, 1000,
                "How many API requests of one user this node handles at once, and how many uploads. Further ones "
                + "get 429."),
            MaxUploadSize = reader.Size("MaxUploadSize", preset.MaxUploadSize, 1024, int.MaxValue,
                "The maximum size of an uploaded file, in bytes."),
        };
    }

    private static string? ReadSubmissionBinding(OptionReader reader, SmtpOptions smtp)
    {
        var name = reader.OptionalText("SubmissionBinding",
            "The name of the submission listener whose limits, allowed users and milters apply to mail that is sent "
            + "by JMAP. If null, it is the first one in Smtp.Bindings.");
        if (name is not null
            && !smtp.Bindings.Any(one => one.Name == name && one.Role == Shared.Smtp.SmtpRole.Submission))
        {
            reader.Fault("SubmissionBinding", "the name of a listener in Smtp.Bindings with the role Submission");
        }

        return name;
    }

    private static ImmutableArray<string> ReadOrigins(OptionReader reader)
    {
        var origins = reader.Texts("AllowedOrigins", [],
            "The sites whose pages may call JMAP from a browser (CORS), such as \"https://webmail.example.org\", or "
            + "\"*\" for all.").Select(Normalize).ToList();
        if (origins.Contains(null))
        {
            reader.Fault("AllowedOrigins", "origins such as \"https://webmail.example.org\", without a path, or \"*\"");
        }

        return origins.Contains("*") ? ["*"] : [.. origins.OfType<string>()];
    }

    /// <summary>Returns the form that browsers send (RFC 6454 §6.2), or null if the text is no origin.</summary>
    private static string? Normalize(string text) => text.Trim() == "*" ? "*"
        : Uri.TryCreate(text, UriKind.Absolute, out var url)
            && url is { Host.Length: > 0, PathAndQuery: "/", UserInfo: "", Fragment: "" }
            ? $"{url.Scheme}://{(url.HostNameType == UriHostNameType.Dns ? url.IdnHost : url.Host)}"
                + (url.IsDefaultPort ? "" : $":{url.Port}")
            : null;
}
