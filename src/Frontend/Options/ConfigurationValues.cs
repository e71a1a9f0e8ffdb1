using System.Collections.Immutable;

namespace MailCluster.Frontend.Options;

/// <summary>The values of the file and the environment as text, by their path: "Smtp:Bindings:0:Banner".</summary>
internal sealed record ConfigurationValues(ImmutableSortedDictionary<string, string?> ByPath)
{
    public static readonly ConfigurationValues None =
        new(ImmutableSortedDictionary.Create<string, string?>(StringComparer.OrdinalIgnoreCase));

    public static ConfigurationValues Of(OptionNode root) => new(None.ByPath.AddRange(
        root.Children.Values.SelectMany(LeavesOf)
            .Select(leaf => KeyValuePair.Create(leaf.Path[(root.Path.Length + 1)..], leaf.Value))));

    /// <summary>Returns the paths that have another value in <paramref name="other"/>, or are set only once.</summary>
    public IEnumerable<string> DifferencesTo(ConfigurationValues other) =>
        ByPath.Keys.Union(other.ByPath.Keys, ByPath.KeyComparer as StringComparer).Where(path =>
            !ByPath.TryGetValue(path, out var own) || !other.ByPath.TryGetValue(path, out var theirs) || own != theirs);

    /// <summary>Returns these values, with the given paths as they are in <paramref name="source"/>.</summary>
    public ConfigurationValues With(IEnumerable<string> paths, ConfigurationValues source) => new(paths.Aggregate(
        ByPath,
        (all, path) => source.ByPath.TryGetValue(path, out var value) ? all.SetItem(path, value) : all.Remove(path)));

    private static IEnumerable<OptionNode> LeavesOf(OptionNode node) =>
        node.Children.Count == 0 ? [node] : node.Children.Values.SelectMany(LeavesOf);
}
