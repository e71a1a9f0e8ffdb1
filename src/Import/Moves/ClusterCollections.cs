using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;

namespace MailCluster.Import.Moves;

/// <summary>Gives a closed mailbox the calendars and address books that it has at the old cluster.</summary>
internal sealed class ClusterCollections(
    AdminClient client, AdminClient source, string address, CancellationToken cancel)
{
    private readonly string _path = $"users/{AdminClient.Escape(address)}/move";

    /// <param name="isLast">Also ends the sync tokens, because removals between two passes are unknown here.</param>
    public async Task CopyAsync(bool isLast)
    {
        var wanted = await source.ReadCollectionsAsync(address, cancel);
        var held = (await client.ReadCollectionsAsync(address, cancel)).Collections
            .ToDictionary(static one => (one.Kind, one.Name));
        foreach (var (kind, name) in held.Keys.Except(wanted.Collections.Select(static one => (one.Kind, one.Name))))
        {
            await SendAsync(new(kind, name, Drop: true));
        }

        foreach (var there in wanted.Collections)
        {
            var here = held.GetValueOrDefault((there.Kind, there.Name));
            if ((isLast && wanted.IsUsed) || here?.HasPropertiesOf(there) != true)
            {
                await SendAsync(new(there.Kind, there.Name, there.Properties));
            }

            // A changed item is deleted first too, because its UID may now belong to another name.
            var items = here?.Items ?? [];
            var outdated = items.Except(there.Items).Select(static one => one.Name);
            foreach (var names in outdated.Chunk(ItemSelection.CountMax))
            {
                await SendAsync(new(there.Kind, there.Name, Delete: names));
            }

            foreach (var names in Batches(there.Items.Except(items)))
            {
                var read = await source.PostAsync(
                    $"{_path}/items", new(there.Kind, there.Name, names), MovedDataJson.Default.ItemSelection,
                    MovedDataJson.Default.MovedItems, cancel);
                await SendAsync(new(there.Kind, there.Name, Put: read.Items));
            }
        }
    }

    private static List<List<string>> Batches(IEnumerable<MovedItem> items)
    {
        var (batches, octets) = (new List<List<string>>(), 0L);
        foreach (var item in items)
        {
            octets += item.Octets;
            if (batches is [] or [.., { Count: ItemSelection.CountMax }] || octets > ItemSelection.OctetsMax)
            {
                batches.Add([]);
                octets = item.Octets;
            }

            batches[^1].Add(item.Name);
        }

        return batches;
    }

    private Task SendAsync(MovedCollectionChange change) => client.SendAsync(
        HttpMethod.Post, $"{_path}/collections", change, MovedDataJson.Default.MovedCollectionChange, cancel);
}
