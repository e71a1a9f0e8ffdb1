
namespace MailCluster.Import.Passes;

/// <summary>
/// Records a digest of each script and metadata entry as both sides last had it. A later pass can then tell which side
/// has changed it.
/// </summary>
internal sealed class SettingMarks(PassClient node, ImportReport report, CancellationToken cancellationToken)
{
    /// <summary>These keys sort after those of messages, so they can be listed alone.</summary>
    private const string Kind = "setting";

    private readonly Dictionary<string, string?> _digests = [];

    public bool IsEmpty => _digests.Count == 0;

    /// <param name="formerSources">Other names of the source, whose marks it takes over.</param>
    public async Task LoadAsync(params string[] formerSources)
    {
        foreach (var mark in await node.ListMarksAsync(Kind, cancellationToken))
        {
            if (mark.Note?.Split(' ') is [Kind, var source, var digest]
                && (source == report.SourceId || formerSources.Contains(source)))
            {
                _digests[mark.Key] = digest;
                await (source == report.SourceId ? Task.CompletedTask : WriteAsync(mark.Key, digest));
            }
        }
    }

    /// <summary>Returns null if the source did not have the setting.</summary>
    public string? Find(string name) => _digests.GetValueOrDefault(SourceKey.Of(Kind, name));

    public Task RecordAsync(string name, string? digest) =>
        Find(name) == digest ? Task.CompletedTask
            : WriteAsync(SourceKey.Of(Kind, name), _digests[SourceKey.Of(Kind, name)] = digest);

    private Task WriteAsync(string key, string? digest) => node.WriteAsync(
        report.DryRun ? [] : [new(key, digest is null ? null : $"{Kind} {report.SourceId} {digest}")],
        cancellationToken);
}
