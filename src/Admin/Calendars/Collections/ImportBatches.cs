using MailCluster.Actors.Collections;
using MailCluster.Calendars.Files;

namespace MailCluster.Admin.Calendars.Collections;

/// <summary>The steps of an import that the node and the command line share.</summary>
internal static class ImportBatches
{
    /// <summary>A commit of this size delays other mail by some tens of milliseconds.</summary>
    private const int ItemsMax = 200;
    private const int OctetsMax = 2 * 1024 * 1024;

    /// <summary>Google's archive has one file for each calendar, so those keep their names.</summary>
    public static string TargetOf(ImportFile file, string? into) => into
        ?? (file is { Name.Length: > 0, CalendarName: { } name } && CollectionNames.Check(name) is null
            ? name
            : Collection.DefaultName);

    /// <summary>Yields the valid items, and reports the others and the file's warnings.</summary>
    public static IEnumerable<List<FileItem>> Of(
        ImportFile file, Action<CollectionImportView> report, CancellationToken cancellationToken)
    {
        var (batch, octets) = (new List<FileItem>(), 0);
        foreach (var item in file.Items)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (item.Problem is { } problem)
            {
                report(CollectionImportView.Of(new(file.Name, item.Line, item.Label, problem)));
                continue;
            }

            batch.Add(item);
            octets += item.Data!.Length;
            if (batch.Count == ItemsMax || octets > OctetsMax)
            {
                yield return batch;
                (batch, octets) = ([], 0);
            }
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }

        report(new() { Warnings = [.. file.Warnings.Select(text => file.Name is "" ? text : $"{file.Name}: {text}")] });
    }
}
