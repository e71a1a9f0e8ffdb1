using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Migration.OldMail;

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

    /// <summary>The number of complete passes.</summary>
    public int Passes { get; set; }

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
        var skip = new OldMailSkip(Shorten(folder), date, reason);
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

    /// <summary>Skips what the old server has not returned or listed, so that a later pass asks for it again.</summary>
    /// <param name="key">The folder's key in <see cref="Folders"/>.</param>
    /// <param name="after">The missing messages have a higher UID.</param>
    public void SkipForNow(string key, uint after, OldMailSkip skip)
    {
        var before = SkippedCount;
        Skip(skip.Folder, skip.Date, skip.Reason);
        var position = Folders[key];
        var gap = position.Gap ?? new FolderGap(after, Passes, 0);
        var isNewMessage = skip.Reason == OldMailSkipReason.MessageUnreadable && after >= position.Counted;
        Folders[key] = position with
        {
            Gap = gap with { After = Math.Min(gap.After, after), Skips = gap.Skips + SkippedCount - before },
            Rereads = isNewMessage ? 0 : position.Rereads,
        };
    }

    /// <summary>Returns to the start of the folder's gap, if it has one. Its messages are no longer skipped.</summary>
    public void Rewind(string key, string folder)
    {
        var position = Folders[key];
        if (position.Gap is not { } gap)
        {
            return;
        }

        Folders[key] = position with
        {
            Uid = gap.After, Counted = Math.Max(position.Counted, position.Uid), Gap = null,
            Rereads = position.Rereads + 1,
        };
        SkippedCount -= gap.Skips;
        _ = Unlist(folder, OldMailSkipReason.MessageUnreadable, OldMailSkipReason.FolderIncomplete);
    }

    /// <summary>A folder that has been read to its end is no longer skipped.</summary>
    public void NoteEnd(string folder) =>
        SkippedCount -= Unlist(folder, OldMailSkipReason.FolderUnreadable, OldMailSkipReason.FolderNotCreated);

    private static string Shorten(string folder) => string.Concat(folder.EnumerateRunes().Take(NameLengthMax));

    private int Unlist(string folder, params OldMailSkipReason[] reasons)
    {
        var name = Shorten(folder);
        return Skipped.RemoveAll(skip => skip.Folder == name && reasons.Contains(skip.Reason));
    }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(OldMailProgress))]
internal sealed partial class OldMailProgressJson : JsonSerializerContext;
