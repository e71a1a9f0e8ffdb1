namespace MailCluster.Frontend.Options;

/// <summary>The look of the web console and the lifetime of its sessions.</summary>
internal sealed record ConsoleOptions
{
    private static readonly string[] LogoTypes = [".svg", ".png", ".jpg", ".jpeg", ".webp"];

    public string ProviderName { get; init; } = "MailCluster";

    public string? LogoFile { get; init; }

    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromHours(1);

    public TimeSpan SessionLifetime { get; init; } = TimeSpan.FromHours(12);

    internal static ConsoleOptions Read(OptionReader reader)
    {
        var preset = new ConsoleOptions();
        var options = new ConsoleOptions
        {
            ProviderName = reader.Text("ProviderName", preset.ProviderName,
                "The name that the console shows on every page and in the browser's title."),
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

        return options;
    }
}
