using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Import;

/// <param name="Name">Of the message at its source.</param>
internal sealed record SkippedMessage(string Name, string Reason);

/// <param name="Imported">By this run.</param>
/// <param name="KeepsUids">
/// True: mail programs that know it from the old server fetch nothing again. Null: there it had no UIDs, or
/// it was not read to its end.
/// </param>
internal sealed record ImportedFolder(string Name, long Imported, bool? KeepsUids);

/// <summary>What an import came to.</summary>
internal sealed record ImportReport(string Mailbox, string Source, bool DryRun)
{
    /// <summary>Skipped messages that are named; more are counted.</summary>
    public const int NamedMax = 1000;

    /// <summary>By this run; with DryRun, those that would be, were none there.</summary>
    public long Imported { get; set; }

    /// <summary>Of those, as the source has them.</summary>
    public long Octets { get; set; }

    /// <summary>Imported by an earlier run.</summary>
    public long AlreadyThere { get; set; }

    /// <summary>Imported with an id of ours, though ids of the old server were asked for.</summary>
    public long WithoutUniqueId { get; set; }

    /// <summary>Imported without flags that there is no place for.</summary>
    public long WithoutFlags { get; set; }

    /// <summary>Thrown away at the source, or data of its mail program: not missing here.</summary>
    public long LeftOut { get; set; }

    /// <summary>Folders of the source that were not read.</summary>
    public IReadOnlyList<string> OtherFolders { get; set; } = [];

    /// <summary>Those that were.</summary>
    public List<ImportedFolder> Folders { get; } = [];

    public long SkippedCount { get; private set; }

    /// <summary>The first of them.</summary>
    public List<SkippedMessage> Skipped { get; } = [];

    public void Skip(string name, string reason)
    {
        SkippedCount++;
        if (Skipped.Count < NamedMax)
        {
            Skipped.Add(new SkippedMessage(name, reason));
        }
    }
}

/// <summary>What the import of a list of accounts came to.</summary>
/// <param name="Failed">Accounts that did not come, or not to their end.</param>
internal sealed record AccountReports(IReadOnlyList<ImportReport> Accounts, IReadOnlyList<SkippedMessage> Failed);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(ImportReport))]
[JsonSerializable(typeof(AccountReports))]
internal sealed partial class ImportJson : JsonSerializerContext;
