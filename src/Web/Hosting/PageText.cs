using System.Diagnostics.CodeAnalysis;
using MailCluster.Shared.Translations;

namespace MailCluster.Web.Hosting;

/// <summary>Translates text into the language of the current request. Every component imports it.</summary>
internal static class PageText
{
    private static readonly AsyncLocal<Visit?> s_visit = new();

    public static Language PageLanguage => s_visit.Value?.Language ?? Language.English;

    /// <summary>Applies until the calling async method returns.</summary>
    public static void UseLanguageOf(Visit visit) => s_visit.Value = visit;

    /// <summary>See <see cref="Language.Text"/>. Never pass a folder name or other user data as the key.</summary>
    [return: NotNullIfNotNull(nameof(english))]
    public static string? T(string? english, params object?[] values) =>
        english is null ? null : PageLanguage.Text(english, values);

    /// <inheritdoc cref="Language.Plural"/>
    public static string Plural(long count, string one, string many, params object?[] values) =>
        PageLanguage.Plural(count, one, many, values);

    /// <summary>Translates the fixed choices of a list. A field shows its options as they are.</summary>
    public static IEnumerable<(string, string)> Translated(IEnumerable<(string Value, string Text)> options) =>
        options.Select(static option => (option.Value, T(option.Text)));
}
