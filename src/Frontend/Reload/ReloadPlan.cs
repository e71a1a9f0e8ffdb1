using System.Collections.Immutable;
using System.Text.RegularExpressions;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Reload;

/// <summary>Divides the changes of a configuration into those that apply now and those that need a restart.</summary>
/// <param name="Values">The values that are in force after the reload.</param>
/// <param name="Applied">The paths of the settings. Values are never named, because some are secret.</param>
internal sealed partial record ReloadPlan(
    ConfigurationValues Values, ImmutableArray<string> Applied, ImmutableArray<string> NeedRestart)
{
    private const string Connection = "Store:ConnectionString";

    public static ReloadPlan Of(ConfigurationValues running, ConfigurationValues wanted)
    {
        // An empty section means the same as none.
        var sections = ConfigurationLoader.Describe().Where(static key => key.Kind == "section")
            .Select(static key => key.Key).ToHashSet(StringComparer.OrdinalIgnoreCase);
        string[] changed = [.. running.DifferencesTo(wanted).Where(path => !sections.Contains(DefinitionOf(path)))];

        // Listeners are compared by position. If another one is there now, its limits must not be applied.
        var replaced = changed.Where(static path => !ReloadableKeys.Includes(DefinitionOf(path)))
            .Select(static path => Listener().Match(path).Value).Where(static listener => listener.Length > 0)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        var reloads = changed.ToLookup(path => ReloadableKeys.Includes(DefinitionOf(path))
            && (Listener().Match(path).Value is not { Length: > 0 } listener
                || (!replaced.Contains(listener) && Has(running, listener) && Has(wanted, listener))));
        return new(running.With(reloads[true], wanted), NamesOf(reloads[true]), NamesOf(reloads[false]));
    }

    /// <summary>Applies the password of a changed connection string. Its other parts still need a restart.</summary>
    /// <exception cref="Storage.StoreOpenException">The wanted connection string is invalid.</exception>
    public ReloadPlan WithDatabasePassword(ConfigurationValues wanted)
    {
        if (Values.ByPath.GetValueOrDefault(Connection) is not { Length: > 0 } running
            || wanted.ByPath.GetValueOrDefault(Connection) is not { Length: > 0 } next)
        {
            return this;
        }

        var mixed = Storage.Postgres.ConnectionText.WithPassword(running, next);
        return mixed == running ? this : new(
            new(Values.ByPath.SetItem(Connection, mixed)), NamesOf([.. Applied, Connection]),
            mixed == next ? NeedRestart.Remove(Connection, StringComparer.OrdinalIgnoreCase) : NeedRestart);
    }

    private static bool Has(ConfigurationValues values, string prefix) =>
        values.ByPath.Keys.Any(path => path.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    private static string DefinitionOf(string path) => Index().Replace(path, "[]").Replace(':', '.');

    /// <summary>Names a list once, instead of each of its elements. Only listeners are named by position.</summary>
    private static ImmutableArray<string> NamesOf(IEnumerable<string> paths) =>
    [
        .. paths.Select(static path => Index().Match(path, Listener().Match(path).Length) is { Success: true } index
                ? path[..index.Index] : path)
            .Distinct(StringComparer.OrdinalIgnoreCase).Order(StringComparer.OrdinalIgnoreCase),
    ];

    [GeneratedRegex(":[0-9]+(?=:|$)")]
    private static partial Regex Index();

    [GeneratedRegex("^[a-z0-9]+:Bindings:[0-9]+:", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Listener();
}
