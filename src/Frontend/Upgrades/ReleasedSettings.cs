using MailCluster.Frontend.Options;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Frontend.Upgrades;

/// <param name="Setting">The path, as in the errors of the configuration: "MailCluster:Log:SlowCommands".</param>
/// <param name="Allowed">The values that the release accepts, or null if it does not know the key.</param>
internal sealed record RefusedSetting(string Setting, string? Allowed)
{
    public string Describe(Release release) => Allowed is null
        ? $"{release.Name} does not start with the setting {Setting}. Remove it before you go back."
        : $"{release.Name} does not start with this value of {Setting}. Before you go back, use {Allowed}.";
}

/// <summary>The keys of a release's configuration, and the values that it allows for each.</summary>
/// <param name="record">One line for each key: the key, its kind and its allowed values, separated by tabs.</param>
internal sealed class ReleasedSettings(IEnumerable<string> record)
{
    private const string ElementSuffix = "[]";

    private readonly Dictionary<string, ReleasedKey> _keys = record
        .Select(static line => line.Split('\t'))
        .ToDictionary(static fields => fields[0], static fields => new ReleasedKey(fields[1], new(fields[2])));

    /// <summary>Reads the record of <see cref="Release.Previous"/>.</summary>
    public static ReleasedSettings LoadPrevious() => new(ReadPreviousRecord());

    public static string[] ReadPreviousRecord()
    {
        using var stream = typeof(ReleasedSettings).Assembly.GetManifestResourceStream("previous-settings.tsv")!;
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd().Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Lists the settings of the file and the environment with which the release would not start.</summary>
    public IEnumerable<RefusedSetting> FindRefused(LoadedConfiguration configuration) =>
        configuration.Given.Select(Judge).OfType<RefusedSetting>();

    private RefusedSetting? Judge(GivenSetting given)
    {
        var isElement = given.Definition.EndsWith(ElementSuffix, StringComparison.Ordinal);
        var name = isElement ? given.Definition[..^ElementSuffix.Length] : given.Definition;
        if (!_keys.TryGetValue(name, out var key))
        {
            // An unknown list is named once, without its elements.
            return isElement ? null : new(given.Node.Path, Allowed: null);
        }

        // The keys of a section and the elements of a list are judged one by one.
        if (!isElement && key.Kind is ("section" or "list"))
        {
            return null;
        }

        var isAccepted = given.Node.Value is { } value ? key.Values.Accepts(value.Trim()) : key.Values.AcceptsNull;
        return isAccepted ? null : new(given.Node.Path, key.Values.ToString());
    }

    private sealed record ReleasedKey(string Kind, AllowedValues Values);
}
