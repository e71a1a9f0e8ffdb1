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

    /// <summary>Compares the numbers, because as text "0.10.0" comes before "0.9.0".</summary>
    /// <param name="other">The short version of another program. The result is false if it is not a version.</param>
    public static bool IsLaterThan(string other) =>
        Version.TryParse(other, out var theirs) && Version.TryParse(Short, out var own) && own > theirs;
}
