using System.Reflection;
using MailCluster.Admin.Access.SingleSignOn;
using Microsoft.AspNetCore.Components;

namespace MailCluster.Web.Hosting;

internal sealed record PageAction(MethodInfo Method, bool HasFile);

/// <param name="Actions">The methods that receive forms, by the name of their action.</param>
internal sealed record PageEntry(Type Component, LoginStage Stage, IReadOnlyDictionary<string, PageAction> Actions);

/// <summary>Finds the pages of this assembly by the path in their @page directive.</summary>
internal static class PageCatalog
{
    private static readonly Dictionary<string, PageEntry> Pages = (
        from type in typeof(PageCatalog).Assembly.GetExportedTypes()
        from route in type.GetCustomAttributes<RouteAttribute>()
        select (route.Template, Describe(type))).ToDictionary(StringComparer.Ordinal);

    /// <remarks>The redirect URIs of all login providers lead to one page.</remarks>
    public static PageEntry? Find(string path) => Pages.GetValueOrDefault(
        path.StartsWith(ProviderLogins.CallbackPath + "/", StringComparison.Ordinal)
            ? ProviderLogins.CallbackPath : path);

    private static PageEntry Describe(Type page) => new(
        page,
        page.GetCustomAttribute<OpenFromAttribute>()?.Stage ?? LoginStage.Complete,
        (from method in page.GetMethods(BindingFlags.Instance | BindingFlags.NonPublic)
         from post in method.GetCustomAttributes<PostAttribute>()
         select (post.Action, new PageAction(method, post.HasFile))).ToDictionary(StringComparer.Ordinal));
}
