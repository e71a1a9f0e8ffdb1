namespace MailCluster.Web.Hosting;

/// <summary>
/// Builds links. Objects are named in the query string, because a name may contain a slash or consist of dots.
/// </summary>
internal static class Urls
{
    public const string Root = "/console";

    /// <summary>Tells the pages /webmail and /logout what has led the browser there.</summary>
    public const string AfterParameter = "after";

    public const string WebmailAfterLogin = $"{Root}/webmail?{AfterParameter}=login";

    /// <summary>Returns whether the target of a login is webmail.</summary>
    public static bool IsWebmail(string? next) => next == WebmailAfterLogin;

    /// <param name="page">The path in the page's @page directive.</param>
    /// <param name="query">Parameters whose value is null are left out.</param>
    public static string To(string page, params IEnumerable<(string Name, string? Value)> query)
    {
        var pairs = string.Join(
            '&',
            query.Where(pair => pair.Value is not null).Select(pair => $"{Escape(pair.Name)}={Escape(pair.Value!)}"));
        return pairs.Length == 0 ? Root + page : $"{Root}{page}?{pairs}";
    }

    public static string User(string? address, string tab = "") => To("/user" + tab, ("address", address));

    public static string Domain(string name, string tab = "") => To("/domain" + tab, ("domain", name));

    /// <param name="tenant">The host's staff need it if several tenants claim the domain.</param>
    public static string Setup(string domain, string? tenant = null) =>
        To("/domain/setup", ("domain", domain), ("tenant", tenant));

    public static string Tenant(string? name, string tab = "") => To("/tenant" + tab, ("tenant", name));

    /// <summary>Returns the URL if it leads to a page of the console, and the start page otherwise.</summary>
    public static string InsideConsole(string? url) =>
        url is not null && url.StartsWith(Root + "/", StringComparison.Ordinal)
        && url.All(static character => character is > ' ' and <= '~' and not '\\')
        && !url.Split('?')[0].AsSpan().ContainsAny('.', '%') ? url : To("/");

    /// <summary>A query may contain "@" (RFC 3986 §3.4), which keeps addresses readable.</summary>
    private static string Escape(string text) =>
        Uri.EscapeDataString(text).Replace("%40", "@", StringComparison.Ordinal);
}
