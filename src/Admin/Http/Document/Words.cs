using System.Reflection;

namespace MailCluster.Admin.Http.Document;

/// <summary>Reads the values of a choice from the type that defines them.</summary>
internal static class Words
{
    /// <summary>Returns the names of an enum's members in lower case.</summary>
    public static string[] Of<T>(params T[] except)
        where T : struct, Enum => Of(static value => value.ToString().ToLowerInvariant(), except);

    /// <summary>Returns the names that <paramref name="print"/> gives to an enum's members.</summary>
    public static string[] Of<T>(Func<T, string> print, params T[] except)
        where T : struct, Enum => [.. Enum.GetValues<T>().Except(except).Select(print).Distinct()];

    /// <summary>Returns the values of a type's public string constants.</summary>
    public static string[] ConstantsOf(Type type, params string[] except) =>
    [
        .. type.GetFields(BindingFlags.Public | BindingFlags.Static).Where(static field => field.IsLiteral)
            .Select(static field => field.GetRawConstantValue()).OfType<string>().Except(except),
    ];
}
