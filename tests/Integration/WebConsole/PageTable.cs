
namespace MailCluster.Integration.WebConsole;

/// <param name="Url">Below /console. It may contain the placeholders of <see cref="ConsoleTenant.Values"/>.</param>
/// <param name="Allowed">The roles of the tenant, and of the host, that get the page.</param>
internal sealed record PageRow(string Url, Who Allowed, params FormRow[] Forms)
{
    public string Path => Url.Split('?')[0];

    /// <summary>Creates what the page and its forms need. It runs at most once for each tenant.</summary>
    public Func<ConsoleTenant, Task>? Prepare { get; init; }

    /// <summary>The role that the page is photographed for. Default: its usual visitor.</summary>
    public Who? Viewer { get; init; }

    /// <summary>False for a page that only redirects, and for a further row of a page.</summary>
    public bool IsShown { get; init; } = true;

    /// <inheritdoc cref="FormRow.Status"/>
    public int? Status { get; init; }
}

/// <param name="Fields">A valid form, encoded. It may contain placeholders.</param>
internal sealed record FormRow(string Action, Who Allowed, string Fields = "")
{
    /// <summary>The status that an allowed role gets if the form cannot succeed here. Default: 200 or 303.</summary>
    public int? Status { get; init; }

    /// <summary>The text of an uploaded file. Only {domain} is replaced in it.</summary>
    public string? File { get; init; }
}

/// <summary>
/// Every page and form of the console, with the roles that may use it. <see cref="PageRoleTests"/> calls each as every
/// role, and <see cref="PageLookTests"/> audits and photographs each page. Each feature adds its list to All.
/// </summary>
internal static partial class PageTable
{
    public static IReadOnlyList<PageRow> All =>
    [
        .. LoginPages,
        .. OnboardingPages,
        .. DkimPages,
        .. PolicyPages,
        .. SendingPages,
        .. PlanPages,
        .. OldMailPages,
        .. ServicePages,
        .. DirectoryPages,
        .. UserPages,
        .. CollectionPages,
        .. SharingPages,
        .. FilterPages,
        .. ManagementPages,
        .. CertificatePages,
        .. AccessPages,
        .. UserAndDomainPages,

        // These come last, because preparing an app password voids the links of its user.
        .. RecoveryPages,
    ];

    /// <summary>The rows whose path contains a word of MAILCLUSTER_PAGES, or all rows if it is not set.</summary>
    public static IEnumerable<PageRow> Selected => All.Where(row =>
        (Environment.GetEnvironmentVariable("MAILCLUSTER_PAGES") ?? "").Split(',')
        .Any(word => row.Path.Contains(word, StringComparison.Ordinal)));

    private static PageRow[] LoginPages =>
    [
        new("/", Who.LoggedIn) { IsShown = false },
        new("/login", Who.Anybody, new FormRow("login", Who.Anybody, "name={user}&password={password}")),
        new("/logout", Who.LoggedIn, new FormRow("logout", Who.LoggedIn)),
        new("/account/password", Who.LoggedIn,
            new FormRow("change", Who.LoggedIn, "current={password}&password=another+one&repeated=another+one")),
    ];
}
