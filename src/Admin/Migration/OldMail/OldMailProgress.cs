using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>How far a folder of the old server has been read.</summary>
/// <param name="Uid">All messages up to this UID have been handled.</param>
/// <param name="Target">The number of the folder here, or 0.</param>
internal sealed record FolderPosition(uint UidValidity = 0, uint Uid = 0, int Target = 0);

/// <summary>What one turn of an import passes on to the next. It is stored as JSON.</summary>
internal sealed class OldMailProgress
{
    private const int NamedMax = 100;
    private const int NameLengthMax = 200;

    public long Messages { get; set; }

    /// <summary>The listed messages of all passes. It limits a server that never runs out of them.</summary>
    public long Examined { get; set; }

    public long Copied { get; set; }

    public long CopiedOctets { get; set; }

    public long SkippedCount { get; set; }

    public List<OldMailSkip> Skipped { get; set; } = [];

    /// <summary>The keys are digests of the folders' names on the old server.</summary>
    public Dictionary<string, FolderPosition> Folders { get; set; } = [];

    public bool HasLoggedIn { get; set; }

    /// <summary>One pass has read all folders.</summary>
    public bool IsCopied { get; set; }

    public bool HasWarnedOfQuota { get; set; }

    /// <summary>The turns in a row that the old server has made fail without any progress.</summary>
    public int Failures { get; set; }

    /// <summary>The end of the day for which <see cref="DayBytes"/> counts the downloads.</summary>
    public DateTimeOffset DayEnd { get; set; }

    public long DayBytes { get; set; }

    public static OldMailProgress Parse(string json) =>
        JsonSerializer.Deserialize(json, OldMailProgressJson.Default.OldMailProgress)!;

    public string ToJson() => JsonSerializer.Serialize(this, OldMailProgressJson.Default.OldMailProgress);

    /// <param name="date">Null for a whole folder. Each pass finds it again, so it counts only in the first.</param>
    public void Skip(string folder, DateTimeOffset? date, OldMailSkipReason reason)
    {
        var skip = new OldMailSkip(string.Concat(folder.EnumerateRunes().Take(NameLengthMax)), date, reason);
        if (date is null && (Skipped.Contains(skip) || (IsCopied && Skipped.Count == NamedMax)))
        {
            return;
        }

        SkippedCount++;
        if (Skipped.Count < NamedMax)
        {
            Skipped.Add(skip);
        }
    }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(OldMailProgress))]
internal sealed partial class OldMailProgressJson : JsonSerializerContext;
