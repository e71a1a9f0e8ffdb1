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
}
