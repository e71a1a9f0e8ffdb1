namespace MailCluster.Frontend.Options;

/// <summary>The look of the web console and the lifetime of its sessions.</summary>
internal sealed record ConsoleOptions
{
    private const int LinkLengthMax = 500;

    private static readonly string[] LogoTypes = [".svg", ".png", ".jpg", ".jpeg", ".webp"];

    public string ProviderName { get; init; } = "MailCluster";

    public string? LogoFile { get; init; }

    public string? WebmailUrl { get; init; }

    public bool WebmailLogin { get; init; }

    public string? SupportUrl { get; init; }

    public string? LegalUrl { get; init; }

    public string? PrivacyUrl { get; init; }

    public string? LanguageDirectory { get; init; }

    public string Language { get; init; } = "en";

    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromHours(1);

    public TimeSpan SessionLifetime { get; init; } = TimeSpan.FromHours(12);

    internal static ConsoleOptions Read(OptionReader reader)
    {
        var preset = new ConsoleOptions();
        var options = new ConsoleOptions
        {
            ProviderName = reader.Text("ProviderName", preset.ProviderName,
                "The name on every page of the console. Any other than the default also signs system mail."),
            WebmailUrl = Link(reader, "WebmailUrl", "A link to webmail, shown in the console and in system mail."),
            WebmailLogin = reader.Flag("WebmailLogin", preset.WebmailLogin,
                "Roundcube leads its visitors through the console's login, instead of showing its own form. This needs "
                + "WebmailUrl and the shipped settings for Roundcube."),
            SupportUrl = Link(reader, "SupportUrl", "A link to the provider's support. It may be a mailto: URL."),
            LegalUrl = Link(reader, "LegalUrl", "A link to the provider's legal notice."),
            PrivacyUrl = Link(reader, "PrivacyUrl", "A link to the provider's privacy policy."),
            Language = reader.Text("Language", preset.Language,
                "The language of users' pages and system mail, unless the user, the browser or the tenant has one."),
            LanguageDirectory = reader.OptionalText("LanguageDirectory",
                "A directory of PO files, such as fr.po, that add languages or replace texts. It is read at start."),
            LogoFile = reader.OptionalText("LogoFile",
                "An SVG, PNG, JPEG or WebP file of at most 1 MiB, shown beside the name. It should be about square "
                + "and visible on light and dark backgrounds. A node reads it at the console's first request."),
            IdleTimeout = reader.Duration(
                "IdleTimeout", preset.IdleTimeout, TimeSpan.FromMinutes(1), TimeSpan.FromDays(30),
                "A browser is logged out after this time without a request."),
            SessionLifetime = reader.Duration(
                "SessionLifetime", preset.SessionLifetime, TimeSpan.FromMinutes(1), TimeSpan.FromDays(30),
                "A browser is logged out this long after its login, even if it is in use."),
        };
        if (options.LogoFile is { } file
            && !LogoTypes.Contains(Path.GetExtension(file), StringComparer.OrdinalIgnoreCase))
        {
            reader.Fault("LogoFile", $"a file whose name ends in one of {string.Join(", ", LogoTypes)}");
        }

        if (Shared.Translations.Language.TagOf(options.Language) is null)
        {
            reader.Fault("Language", "a language tag, such as en, de or pt-BR");
        }

        return options;
    }

    private static string? Link(OptionReader reader, string key, string why)
    {
        var text = reader.OptionalText(key, why);
        if (text is not null && (text.Length > LinkLengthMax || text.Any(char.IsWhiteSpace)
            || !Uri.TryCreate(text, UriKind.Absolute, out var url)
            || url.Scheme is not ("https" or "http" or "mailto")))
        {
            reader.Fault(key, $"a URL of at most {LinkLengthMax} characters that starts with https:, http: or mailto:");
        }

        return text;
    }
}
