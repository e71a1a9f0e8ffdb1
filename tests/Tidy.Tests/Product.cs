using System.Reflection;

namespace MailCluster.Tidy.Tests;

internal static class Product
{
    /// <summary>One assembly for each project under src.</summary>
    public static IReadOnlyList<Assembly> Assemblies { get; } =
    [
        .. Repository.Code.Where(file => file.StartsWith("src/", StringComparison.Ordinal))
            .Select(file => file.Split('/')[1]).Distinct()
            .Select(project => Assembly.Load(project == "Frontend" ? "mailcluster" : $"MailCluster.{project}")),
    ];

    /// <summary>The Razor compiler makes every component public and leaves it unsealed.</summary>
    public static bool IsComponent(Type type) =>
        type.GetInterface("IComponent") is not null || type is { Name: "_Imports", Assembly.FullName: { } assembly }
        && assembly.StartsWith("MailCluster.Web,", StringComparison.Ordinal);
}
