using System.Text.Json;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Calendars.Files;
using MailCluster.Shared;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Adds a user's calendars and address books to an export. Empty default collections are left out.</summary>
internal sealed class CollectionExport(ICollectionStore store, ExportArchive archive)
{
    /// <summary>A tar entry starts with its size, so a file is built in memory. A larger collection is split.</summary>
    private const int FileOctetsMax = 32 * 1024 * 1024;

    public async Task WriteAsync(string root, MailboxId mailbox, CancellationToken cancellationToken)
    {
        var (entries, stems) = (new List<ExportedCollection>(), new List<string>());
        var all = await store.ListAsync(mailbox, cancellationToken);
        foreach (var each in all)
        {
            if (each.Kind is CollectionKind.Calendar or CollectionKind.AddressBook
                && (each.Items > 0 || !each.IsDefault))
            {
                stems.Add(CollectionNames.Unused(each.DisplayName, stems));
                entries.Add(new(
                    each.Kind.Segment(),
                    new(each.DisplayName, each.Name, each.Properties.GetValueOrDefault(CollectionProperty.Color)),
                    await WriteAsync(root, stems[^1], each, cancellationToken))
                {
                    TakesInvitations = !each.IsDefault && each.Id == InvitationCalendar.Of(all).Id,
                });
            }
        }

        if (entries.Count > 0)
        {
            await archive.AddLinesAsync(
                $"{root}/{ExportNames.CollectionList}",
                [JsonSerializer.Serialize([.. entries], CollectionJson.Default.ExportedCollectionArray)]);
        }
    }

    private async Task<List<string>> WriteAsync(
        string root, string stem, Collection collection, CancellationToken cancellationToken)
    {
        var (file, names) = (new CollectionFile(collection), new List<string>());
        MemoryStream? content = null;
        var items = await store.ListItemsAsync(collection, default, cancellationToken);
        await foreach (var item in store.ReadAsync(collection, items, cancellationToken))
        {
            if (content is null)
            {
                content = new MemoryStream();
                content.Write(file.Begin());
            }

            content.Write(file.Add(item.Data!));
            if (content.Length > FileOctetsMax)
            {
                await EndAsync(content);
                content = null;
            }
        }

        if (content is not null)
        {
            await EndAsync(content);
        }

        return names;

        Task EndAsync(MemoryStream whole)
        {
            whole.Write(file.End());
            whole.Position = 0;
            names.Add(names.Count == 0 ? stem + file.Extension : $"{stem}.{names.Count + 1}{file.Extension}");
            return archive.AddFileAsync($"{root}/{names[^1]}", whole);
        }
    }
}
