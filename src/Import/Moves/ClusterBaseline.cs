using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Import.Moves;

/// <summary>A tenant, domain or user on both clusters. An id is 0 if it is not known.</summary>
internal sealed class ClusterPair
{
    public long There { get; set; }

    public long Here { get; set; }

    /// <summary>The name at the old cluster when it was last carried.</summary>
    public string Name { get; set; } = "";

    /// <summary>The address under which the export has a user's mail. It stays, so that import marks do.</summary>
    public string? Exported { get; set; }

    /// <summary>The digests of the settings when they were last carried. A user has none before the switch.</summary>
    public Dictionary<string, string?>? Digests { get; set; }

    public static async Task<Dictionary<string, string?>> ReadDigestsAsync(
        AdminClient cluster, OwnerKind kind, string name, CancellationToken cancel) =>
        (await cluster.ReadSettingsAsync(kind, name, withRows: false, cancel)).Settings
            .ToDictionary(static one => one.Id, static one => one.Digest);

    /// <summary>Records what the move itself has changed here, such as the aliases that follow a rename.</summary>
    /// <param name="renamed">Gives a setting's id after the renames. One that was changed here remains so.</param>
    public void Follow(
        Dictionary<string, string?> before, Dictionary<string, string?> after, Func<string, string> renamed)
    {
        var known = Digests ?? [];
        Digests = new(after);
        foreach (var id in known.Keys.Union(before.Keys))
        {
            if (known.GetValueOrDefault(id) != before.GetValueOrDefault(id))
            {
                Digests[id] = Digests[renamed(id)] = known.GetValueOrDefault(id);
            }
        }
    }
}

/// <summary>
/// The last state that two clusters had in common. It tells on which of them a value has been changed (decision 82),
/// and is kept in the directory of the export.
/// </summary>
internal sealed class ClusterBaseline
{
    public const string GroupTable = "user_group";

    private const string FileName = "move.json";

    /// <summary>The export was imported with --trust.</summary>
    public bool IsTrusted { get; set; } = true;

    /// <summary>The tenant here had other domains, so its own settings and groups must stay as they are.</summary>
    public bool SharesTenant { get; set; }

    /// <summary>The export has a single mailbox, so nothing else of its tenant is carried.</summary>
    public bool IsOneMailbox { get; set; }

    /// <summary>The last run with --finish has carried all changes.</summary>
    public bool IsSettled { get; set; }

    public string TenantHere { get; set; } = "";

    public ClusterPair Tenant { get; set; } = new();

    public List<ClusterPair> Domains { get; set; } = [];

    public List<ClusterPair> Users { get; set; } = [];

    /// <summary>The groups at the old cluster.</summary>
    public IReadOnlyList<RosterEntry> Groups { get; set; } = [];

    public static ClusterBaseline? Load(string export) =>
        Read(Path.Combine(export, FileName), ClusterBaselineJson.Default.ClusterBaseline);

    /// <summary>Returns null if there is no such file.</summary>
    public static T? Read<T>(string path, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return File.Exists(path) ? JsonSerializer.Deserialize(File.ReadAllBytes(path), type) : null;
        }
        catch (Exception fault) when (fault is JsonException or IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.NoInput, $"{path} cannot be read: {fault.Message}");
        }
    }

    /// <summary>Returns whether the group of this name here has come from the old cluster.</summary>
    public bool HasGroup(string name) => Tenant.Digests?.GetValueOrDefault(
        new MovedSetting("groups", GroupTable, name.ToLowerInvariant(), null, []).Id) is not null;

    public void Save(string export)
    {
        try
        {
            var fresh = Path.Combine(export, $"{FileName}.{Path.GetRandomFileName()}");
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
            {
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            }

            using (var file = new FileStream(fresh, options))
            {
                JsonSerializer.Serialize(file, this, ClusterBaselineJson.Default.ClusterBaseline);
                file.Flush(flushToDisk: true);
            }

            File.Move(fresh, Path.Combine(export, FileName), overwrite: true);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.NoInput, $"A move must be able to write to {export}: {fault.Message}");
        }
    }
}

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ClusterBaseline))]
[JsonSerializable(typeof(TenantRoster))]
internal sealed partial class ClusterBaselineJson : JsonSerializerContext;
