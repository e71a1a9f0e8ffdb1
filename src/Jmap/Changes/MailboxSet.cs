using MailCluster.Actors.Sharing;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>Mailbox/set (RFC 8621 §2.5).</summary>
internal sealed class MailboxSet(SetCall set, AccountWriter writer, bool removesEmails)
{
    /// <summary>How often refused changes are tried, because a later one may free their name or role.</summary>
    private const int PassesMax = 4;

    private readonly Dictionary<string, MethodResult> _created = [];
    private readonly Dictionary<string, MethodResult> _updated = [];
    private readonly Dictionary<string, MethodResult> _destroyed = [];

    private int Successes => _created.Concat(_updated).Concat(_destroyed).Count(static one => one.Value.Error is null);

    public static async ValueTask<MethodResult> RunAsync(JmapCall call)
    {
        var set = new SetCall(call);
        var removesEmails = call.Arguments.Flag("onDestroyRemoveEmails") ?? false;
        if (set.Check() is { } invalid)
        {
            return invalid;
        }

        // Subscriptions belong to the user, and not to the account.
        if (call.Account.IsReadOnly && (set.Create.Objects.Length > 0 || set.Destroy.Any()
            || !set.Update.All(static one => one.Patch.ContainsKey("isSubscribed"))))
        {
            return new JmapError("accountReadOnly");
        }

        var writer = new AccountWriter(call, set.IfInState, isOfMailboxes: true);
        var changes = new MailboxSet(set, writer, removesEmails);
        await changes.WriteAsync();
        if (writer.Failure is null)
        {
            changes.Report();
        }

        return await writer.RespondAsync(set.Respond);
    }

    private static bool IsOpen(Dictionary<string, MethodResult> results, string id) =>
        !results.TryGetValue(id, out var result) || result.Error is not null;

    /// <summary>A child needs the id of its parent, so each level of a new tree has its own commits.</summary>
    private static IGrouping<int, (string Id, JsonObject Value)>[] ByLevel((string Id, JsonObject Value)[] creations)
    {
        var parents = creations.ToDictionary(static one => $"#{one.Id}", static one => one.Value["parentId"].AsText());
        return [.. creations.GroupBy(one => Depth($"#{one.Id}", 0)).OrderBy(static level => level.Key)];

        int Depth(string id, int depth) =>
            depth < FolderName.LevelsMax && parents.GetValueOrDefault(id) is { } up ? Depth(up, depth + 1) : depth;
    }

    /// <summary>Returns the properties that the client did not send, or that the server has changed.</summary>
    private static MethodResult DescribeCreated(MailAccount after, FolderEdit edit, JsonObject value)
    {
        if (MailboxWrite.FindTarget(after, edit) is not { } made)
        {
            return JmapError.Forbidden("Another client has renamed or destroyed the new Mailbox.");
        }

        return new JsonObject(MailboxFeature.Describe(after, made)
            .Where(one => one.Key == "name" ? made.Name != value["name"].AsText() : !value.ContainsKey(one.Key))
            .Select(static one => KeyValuePair.Create(one.Key, one.Value?.DeepClone())));
    }

    private static MethodResult DescribeUpdated(string? name, JsonObject patch) =>
        patch["name"].AsText() is { } asked && asked != (name ?? asked) ? new JsonObject { ["name"] = name } : null;

    private async ValueTask WriteAsync()
    {
        // If a Mailbox must be empty, even a delivery since the check makes the commit conflict.
        var impactOnDestroy = removesEmails ? WriteImpact.Removal : WriteImpact.Delivery;
        var levels = ByLevel(set.Create.Objects);
        var done = -1;
        for (var pass = 0; pass < PassesMax && done < Successes; pass++)
        {
            done = Successes;
            foreach (var level in levels)
            {
                var creations = level.Where(one => IsOpen(_created, one.Id)).Select(one => Creation(one.Id, one.Value));
                await MailboxWrite.RunAsync(writer, WriteImpact.Removal, [.. creations]);
            }

            await MailboxWrite.RunAsync(writer, WriteImpact.Removal, OpenUpdates());
            var account = await writer.OpenAsync();
            var childrenFirst = set.Destroy.Where(id => IsOpen(_destroyed, id))
                .OrderByDescending(id => MailboxValues.Find(account, id)?.Row.Name.Length);
            await MailboxWrite.RunAsync(writer, impactOnDestroy, [.. childrenFirst.Select(Destruction)]);
        }

        if (OpenUpdates() is { Length: > 1 } refused)
        {
            await MailboxWrite.SwapAsync(writer, refused);
        }
    }

    private void Report()
    {
        foreach (var (id, result) in _created.Where(static one => one.Value.Error is not null))
        {
            set.Create.Report(id, result);
        }

        foreach (var id in set.Update.Select(static one => one.Id).Distinct())
        {
            set.ReportUpdate(id, _updated[id]);
        }

        foreach (var id in set.Destroy)
        {
            set.ReportDestroy(id, _destroyed[id].Error);
        }
    }

    private MailboxWrite[] OpenUpdates() =>
    [
        .. set.Update.DistinctBy(static one => one.Id).Where(one => IsOpen(_updated, one.Id))
            .Select(one => Update(one.Id, one.Patch)),
    ];

    private MailboxWrite Creation(string id, JsonObject value) => new(
        account => MailboxValues.ReadCreation(writer.Call.Request, account, value),
        (after, error, edit) =>
        {
            _created[id] = error ?? DescribeCreated(after, edit!, value);
            if (_created[id].Error is null)
            {
                set.Create.Report(id, _created[id]);
            }
        });

    private MailboxWrite Update(string id, JsonObject patch) => new(
        account => MailboxValues.ReadUpdate(writer.Call.Request, account, id, patch),
        (after, error, edit) => _updated[id] = error ?? DescribeUpdated(MailboxWrite.NameOf(after, edit!), patch));

    private MailboxWrite Destruction(string id) => new(
        account => MailboxValues.Find(account, id) is { } folder
            ? (null, new(folder.Id) { Deletes = true, KeepsMessages = !removesEmails }) : (JmapError.NotFound, null),
        (_, error, _) => _destroyed[id] = error);
}
