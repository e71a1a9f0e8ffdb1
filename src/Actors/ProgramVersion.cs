using System.Reflection;

namespace MailCluster.Actors;

internal static class ProgramVersion
{
    /// <summary>The full version, such as "0.6.0+commit".</summary>
    public static string Text { get; } =
        typeof(ProgramVersion)
            .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0";

    /// <summary>The version without the commit, such as "0.6.0".</summary>
    public static string Short { get; } = Text.Split('+')[0];
}
