using MailCluster.Actors.Mailboxes.Access;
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

    // The latest result of each creation, update and destruction, by its creation id or id.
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
        if (call.Account.IsReadOnly && !OnlySubscribes(set))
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

    private static bool OnlySubscribes(SetCall set) =>
        set.Create.Objects.Length == 0
        && !set.Destroy.Any()
        && set.Update.All(static one => one.Patch.ContainsKey("isSubscribed"));

    /// <summary>A change is pending if it has not been tried yet, or has been refused.</summary>
    private static bool IsPending(Dictionary<string, MethodResult> results, string id) =>
        !results.TryGetValue(id, out var result) || result.Error is not null;

    /// <summary>A child needs the id of its parent, so each level of a new tree has its own commits.</summary>
    private static IGrouping<int, (string Id, JsonObject Value)>[] ByLevel((string Id, JsonObject Value)[] creations)
    {
        var parents = creations.ToDictionary(static one => $"#{one.Id}", static one => one.Value["parentId"].AsText());
        return [.. creations.GroupBy(one => DepthOf($"#{one.Id}", parents)).OrderBy(static level => level.Key)];
    }

    /// <summary>Counts the parents that the call names above a new Mailbox. The limit ends a cycle.</summary>
    private static int DepthOf(string id, Dictionary<string, string?> parents)
    {
        var depth = 0;
        while (depth < FolderName.LevelsMax && parents.GetValueOrDefault(id) is { } parent)
        {
            id = parent;
            depth++;
        }

        return depth;
    }

    /// <summary>Returns the properties that the client did not send, or that the server has changed.</summary>
    private static MethodResult DescribeCreated(MailAccount after, FolderEdit edit, JsonObject value)
    {
        if (MailboxWrite.FindTarget(after, edit) is not { } created)
        {
            return JmapError.Forbidden("Another client has renamed or destroyed the new Mailbox.");
        }

        var description = new JsonObject();
        foreach (var (name, property) in MailboxFeature.Describe(after, created))
        {
            var isKnown = name == "name" ? created.Name == value["name"].AsText() : value.ContainsKey(name);
            if (!isKnown)
            {
                description[name] = property?.DeepClone();
            }
        }

        return description;
    }

    /// <summary>Returns the name if the server has normalized it, and otherwise a success without properties.</summary>
    private static MethodResult DescribeUpdated(string? storedName, JsonObject patch)
    {
        var requestedName = patch["name"].AsText();
        if (requestedName is null || storedName is null || requestedName == storedName)
        {
            return default;
        }

        return new JsonObject { ["name"] = storedName };
    }

    /// <summary>Repeats the refused changes for as long as a pass has a new success.</summary>
    private async ValueTask WriteAsync()
    {
        var levels = ByLevel(set.Create.Objects);
        for (var pass = 0; pass < PassesMax; pass++)
        {
            var earlierSuccesses = Successes;
            await RunPassAsync(levels);
            if (Successes == earlierSuccesses)
            {
                break;
            }
        }

        // Updates that block each other may be a swap of names or roles.
        var refused = PendingUpdates();
        if (refused.Length > 1)
        {
            await MailboxWrite.SwapAsync(writer, refused);
        }
    }

    /// <summary>Tries the pending creations, then the updates, and then the destructions.</summary>
    private async ValueTask RunPassAsync(IGrouping<int, (string Id, JsonObject Value)>[] levels)
    {
        foreach (var level in levels)
        {
            var creations = level.Where(one => IsPending(_created, one.Id)).Select(one => Creation(one.Id, one.Value));
            await MailboxWrite.RunAsync(writer, WriteImpact.Removal, [.. creations]);
        }

        await MailboxWrite.RunAsync(writer, WriteImpact.Removal, PendingUpdates());

        // A child has a longer path than its parent.
        var account = await writer.OpenAsync();
        var childrenFirst = set.Destroy
            .Where(id => IsPending(_destroyed, id))
            .OrderByDescending(id => MailboxValues.Find(account, id)?.Row.Name.Length);

        // If a Mailbox must be empty, even a delivery since the check makes the commit conflict.
        var impact = removesEmails ? WriteImpact.Removal : WriteImpact.Delivery;
        await MailboxWrite.RunAsync(writer, impact, [.. childrenFirst.Select(Destruction)]);
    }

    /// <summary>Reports all results except the successful creations, which were reported when they were made.</summary>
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

    private MailboxWrite[] PendingUpdates() =>
    [
        .. set.Update
            .DistinctBy(static one => one.Id)
            .Where(one => IsPending(_updated, one.Id))
            .Select(one => Update(one.Id, one.Patch)),
    ];

    private MailboxWrite Creation(string id, JsonObject value) => new(
        planner: account => MailboxValues.ReadCreation(writer.Call.Request, account, value),
        report: (after, error, edit) =>
        {
            var result = error ?? DescribeCreated(after, edit!, value);
            _created[id] = result;
            if (result.Error is null)
            {
                // This makes the creation id known to the Mailbox's children.
                set.Create.Report(id, result);
            }
        });

    private MailboxWrite Update(string id, JsonObject patch) => new(
        planner: account => MailboxValues.ReadUpdate(writer.Call.Request, account, id, patch),
        report: (after, error, edit) =>
        {
            _updated[id] = error ?? DescribeUpdated(MailboxWrite.NameOf(after, edit!), patch);
        });

    private MailboxWrite Destruction(string id) => new(
        planner: account => MailboxValues.ReadDestruction(account, id, removesEmails),
        report: (_, error, _) => _destroyed[id] = error);
}
