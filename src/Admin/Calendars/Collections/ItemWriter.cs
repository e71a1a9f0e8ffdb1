using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Calendars.Files;

namespace MailCluster.Admin.Calendars.Collections;

/// <param name="Source">Names the item if it is skipped.</param>
internal sealed record NewItem(byte[] Data, ItemIndex Index, bool IsScheduled, SkippedItem Source)
{
    /// <summary>The preferred name. Default: the UID, under which Thunderbird expects an invitation.</summary>
    public string? Name { get; init; }

    public ImmutableDictionary<string, string>? Properties { get; init; }

    public static NewItem Of(FileItem item, string file) =>
        new(item.Data!, item.Index!, item.IsScheduled, new(file, item.Line, item.Label, ""));
}

/// <summary>Adds the items whose UID a collection lacks, for imports and restores. It sends no mail.</summary>
internal sealed class ItemWriter(ICollectionStore store, CollectionChanges changes)
{
    public bool Replaces { get; init; }

    public bool IsDryRun { get; init; }

    public bool IgnoresQuota { get; init; }

    /// <summary>Counts a meeting that is in another calendar as present, instead of naming it as skipped.</summary>
    public bool AcceptsMoved { get; init; }

    public async Task<Outcome<CollectionImportView>> WriteAsync(
        Collection collection, IReadOnlyList<NewItem> items, CancellationToken cancellationToken)
    {
        var stored = (await store.FindByUidAsync(
                collection.Mailbox, [.. items.Select(static item => item.Index.Uid)], cancellationToken))
            .Where(static item => item.Collection != Collection.InboxId).ToLookup(static item => item.Index.Uid);
        var taken = (await store.FindItemsAsync(collection, [.. items.Select(NameOf)], cancellationToken))
            .Select(static item => item.Name).ToHashSet();
        var allowed = collection.Properties.GetValueOrDefault(CollectionProperty.Components)?.Split(',');
        var (view, puts) = (new CollectionImportView(), new List<(CollectionWrite.Put Put, NewItem Item)>());
        foreach (var item in items)
        {
            var old = stored[item.Index.Uid].FirstOrDefault(each => each.Collection == collection.Id);

            // A meeting may be in only one of a user's calendars (RFC 6638 §3.2.4.1).
            var isMoved = old is null && item.IsScheduled
                && stored[item.Index.Uid].Any(static each => each.ScheduleTag is not null);
            if ((old is not null && !Replaces) || (isMoved && AcceptsMoved))
            {
                view = view with { AlreadyThere = view.AlreadyThere + 1 };
            }
            else if (isMoved || allowed?.Contains(item.Index.Component, StringComparer.OrdinalIgnoreCase) == false)
            {
                view = Skip(view, item, isMoved
                    ? "The meeting is in another calendar of the user."
                    : $"The calendar does not accept a {item.Index.Component}.");
            }
            else
            {
                var name = old?.Name ?? (taken.Add(NameOf(item)) ? NameOf(item) : $"{Guid.NewGuid()}{Extension(item)}");
                puts.Add((new(collection.Id, name, item.Data, item.Index)
                {
                    Condition = ItemCondition.Unchanged(old),
                    ScheduleTag = item.IsScheduled ? ScheduleTagChange.Renew : ScheduleTagChange.None,
                    Properties = item.Properties,
                }, item));
            }
        }

        return await CommitAsync(collection, puts, view);
    }

    private static string Extension(NewItem item) => item.Index.Component == "VCARD" ? ".vcf" : ".ics";

    private static string NameOf(NewItem item) => item.Name ?? (item.Index.Uid is { Length: <= 200 } uid
        && uid.All(static each => char.IsAsciiLetterOrDigit(each) || each is '-' or '_' or '.' or '@')
            ? uid
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(item.Index.Uid)), 0, 16))
        + Extension(item);

    private static CollectionImportView Skip(CollectionImportView view, NewItem item, string reason) =>
        view.Plus(CollectionImportView.Of(item.Source with { Reason = reason }));

    private async Task<Outcome<CollectionImportView>> CommitAsync(
        Collection collection, List<(CollectionWrite.Put Put, NewItem Item)> puts, CollectionImportView view)
    {
        while (puts.Count > 0 && !IsDryRun)
        {
            var result = await changes.ApplyAsync(
                collection.Mailbox,
                new CollectionChange([.. puts.Select(static each => each.Put)]) { IgnoresQuota = IgnoresQuota });
            var reason = result.Outcome switch
            {
                CollectionOutcome.ConditionFailed or CollectionOutcome.UidConflict => "It was changed meanwhile.",
                CollectionOutcome.InvalidName => "Its UID is too long or has a control character.",
                CollectionOutcome.TooLarge => $"It is larger than {CollectionLimits.ItemOctetsMax >> 20} MiB.",
                _ => null,
            };
            if (reason is null)
            {
                if (result.ToRefusal() is { } refusal)
                {
                    return refusal;
                }

                break;
            }

            view = Skip(view, puts[result.FailedAt].Item, reason);
            puts.RemoveAt(result.FailedAt);
        }

        var added = puts.Count(static each => each.Put.Condition == ItemCondition.Absent);
        return view with { Imported = added, Replaced = puts.Count - added };
    }
}
