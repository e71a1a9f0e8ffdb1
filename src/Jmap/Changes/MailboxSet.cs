using System.Text;
using MailCluster.Actors.Sharing;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Text;

namespace MailCluster.Jmap.Changes;

/// <summary>Mailbox/set (RFC 8621 §2.5).</summary>
internal static class MailboxSet
{
    /// <summary>How often refused changes are tried, because a later one may free their name or role.</summary>
    private const int PassesMax = 4;

    private static readonly string[] Settable = ["name", "parentId", "role", "sortOrder", "isSubscribed"];

    public static async ValueTask<MethodResult> RunAsync(JmapCall call)
    {
        var (set, removesEmails) = (new SetCall(call), call.Arguments.Flag("onDestroyRemoveEmails") ?? false);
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
        var (creations, done) = (ParentsFirst(set.Create.Objects), -1);
        Dictionary<string, MethodResult> created = [], updated = [], destroyed = [];
        for (var pass = 0; pass < PassesMax && done < CountDone(); pass++)
        {
            done = CountDone();
            foreach (var (id, value) in creations.Where(one => IsOpen(created, one.Id)))
            {
                if ((created[id] = await CreateAsync(writer, value)).Value is not null)
                {
                    set.Create.Report(id, created[id]);
                }
            }

            foreach (var update in set.Update.Where(one => IsOpen(updated, one.Id)))
            {
                await UpdateAsync(writer, [update], updated);
            }

            var account = await writer.OpenAsync();
            foreach (var id in set.Destroy.Where(id => IsOpen(destroyed, id))
                .OrderByDescending(id => Find(account, id)?.Row.Name.Length))
            {
                destroyed[id] = await DestroyAsync(writer, id, removesEmails);
            }
        }

        // Mailboxes may swap their names or roles (RFC 8620 §5.3).
        if (set.Update.Where(one => IsOpen(updated, one.Id)).ToArray() is { Length: > 1 } refused)
        {
            await UpdateAsync(writer, refused, updated);
        }

        created.Where(static one => one.Value.Error is not null).ToList()
            .ForEach(one => set.Create.Report(one.Key, one.Value));
        set.Update.Select(static one => one.Id).Distinct().ToList().ForEach(id => set.ReportUpdate(id, updated[id]));
        set.Destroy.ToList().ForEach(id => set.ReportDestroy(id, destroyed[id].Error));
        return await writer.RespondAsync(set.Respond);

        int CountDone() => created.Concat(updated).Concat(destroyed).Count(static one => one.Value.Error is null);
    }

    private static bool IsOpen(Dictionary<string, MethodResult> results, string id) =>
        !results.TryGetValue(id, out var result) || result.Error is not null;

    private static AccountFolder? Find(MailAccount account, string? id) =>
        Ids.Folder(id) is { } folder ? account.Find(folder) : null;

    private static (string Id, JsonObject Value)[] ParentsFirst((string Id, JsonObject Value)[] creations)
    {
        var parents = creations.ToDictionary(static one => $"#{one.Id}", static one => one.Value["parentId"].AsText());
        return [.. creations.OrderBy(one => Depth($"#{one.Id}", 0))];

        int Depth(string id, int depth) =>
            depth < FolderName.LevelsMax && parents.GetValueOrDefault(id) is { } up ? Depth(up, depth + 1) : depth;
    }

    /// <summary>Returns Net-Unicode (RFC 5198). A name that is far too long is not worth the work.</summary>
    private static string Normalize(string name) =>
        name.Length > FolderName.LengthMax ? name : CompatibilityComposition.NormalizeCanonically(name);

    /// <summary>Returns what differs from the present folder, which is null for a creation.</summary>
    private static FolderEdit Read(JsonFields fields, JmapRequest request, MailAccount account, AccountFolder? old)
    {
        var name = fields.RequiredText("name");
        name = name == old?.Name ? name : Normalize(name);
        if (name != old?.Name && (Encoding.UTF8.GetByteCount(name) is 0 or > MailboxFeature.MaxSizeMailboxName
            || name.Any(char.IsControl)))
        {
            fields.Refuse(
                "name", $"must have 1 to {MailboxFeature.MaxSizeMailboxName} bytes, and no control characters");
        }

        var (parentId, role) = (fields.Text("parentId"), fields.Text("role"));
        var parent = Find(account, request.Resolve(parentId ?? ""))?.Id;
        if (parentId is not null && parent is null)
        {
            fields.Refuse("parentId", "must name an existing Mailbox");
        }

        var use = role is null ? "" : SpecialUses.All.FirstOrDefault(one => RoleOf(one) == role);
        if (use is null && role != old?.Role)
        {
            fields.Refuse("role", $"must be null or one of {string.Join(", ", SpecialUses.All.Select(RoleOf))}");
        }

        var order = fields.Number("sortOrder", 0, int.MaxValue) ?? 0;
        var isSubscribed = fields.Flag("isSubscribed") ?? true;
        var isPlaced = name != old?.Name || parent != old.Parent;
        return new(old?.Id)
        {
            Name = name == old?.Name ? null : name,
            Parent = isPlaced ? parent.GetValueOrDefault() : null,
            SpecialUse = role == old?.Role ? null : use,
            SortOrder = order == (old?.SortOrder ?? 0) ? null : (int)order,
            IsSubscribed = isSubscribed == old?.IsSubscribed ? null : isSubscribed,
        };

        static string RoleOf(string use) => use[1..].ToLowerInvariant();
    }

    private static AccountFolder? FindTarget(MailAccount account, FolderEdit edit)
    {
        var name = edit.Name ?? account.Find(edit.Folder.GetValueOrDefault())?.Name;
        var path = account.Find(edit.Parent.GetValueOrDefault()) is { } parent ? $"{parent.Row.Name}/{name}" : name;
        return account.Folders.FirstOrDefault(folder => FolderName.Equals(folder.Row.Name, path ?? ""));
    }

    private static async ValueTask<JmapError?> CommitAsync(
        AccountWriter writer, WriteImpact impact, Func<MailAccount, (JmapError?, FolderEdit[])> plan)
    {
        JmapError? error = null;
        FolderEdit[] edits = [];
        var (changed, denial) = await writer.CommitAsync(async (account, _) =>
        {
            (error, edits) = plan(account);
            return error is not null ? default : await writer.Call.Request.Access.EditFoldersAsync(
                account, edits, writer.ConditionOf(account, impact)!);
        });
        var text = $"{denial?.Text}.";
        return writer.Failure ?? error ?? denial?.Code switch
        {
            null when changed?.Outcome == ChangeOutcome.Done => null,
            null or "LIMIT" => new("overQuota", "The account has too many Mailboxes or subscriptions."),
            "NONEXISTENT" => JmapError.NotFound,
            "NOPERM" => JmapError.Forbidden(text),
            "HASCHILDREN" => new("mailboxHasChild"),
            "INUSE" => new("mailboxHasEmail"),
            "USEATTR" => JmapError.InvalidProperties(text, "role"),
            "ALREADYEXISTS" when FindTarget(await writer.OpenAsync(), edits[^1]) is { } other =>
                new JmapError("alreadyExists", text).With("existingId", Ids.Of(other.Id)),
            _ => JmapError.InvalidProperties(text, denial == FolderEditPlan.InvalidParent ? "parentId" : "name"),
        };
    }

    /// <summary>If the Mailbox must be empty, even a delivery since the check makes the commit conflict.</summary>
    private static ValueTask<JmapError?> DestroyAsync(AccountWriter writer, string id, bool removesEmails) =>
        CommitAsync(writer, removesEmails ? WriteImpact.Removal : WriteImpact.Delivery, account =>
        {
            var folder = Find(account, id);
            return (
                folder is null ? JmapError.NotFound : null,
                [new(folder?.Id) { Deletes = true, KeepsMessages = !removesEmails }]);
        });

    private static async ValueTask<MethodResult> CreateAsync(AccountWriter writer, JsonObject value)
    {
        FolderEdit? edit = null;
        if (await CommitAsync(writer, WriteImpact.Removal, account =>
        {
            var fields = new JsonFields(value);
            edit = Read(fields, writer.Call.Request, account, null);
            return (fields.CheckProperties(), [edit]);
        }) is { } error)
        {
            return error;
        }

        var after = await writer.OpenAsync();
        return FindTarget(after, edit!) is { } made
            ? new JsonObject(MailboxFeature.Describe(after, made)
                .Where(one => one.Key == "name" ? made.Name != value["name"].AsText() : !value.ContainsKey(one.Key))
                .Select(static one => KeyValuePair.Create(one.Key, one.Value?.DeepClone())))
            : JmapError.Forbidden("Another client has renamed or destroyed the new Mailbox.");
    }

    /// <summary>Makes the updates in one commit. If several fail together, their earlier errors stay.</summary>
    private static async ValueTask UpdateAsync(
        AccountWriter writer, (string Id, JsonObject Patch)[] updates, Dictionary<string, MethodResult> results)
    {
        List<(string Id, FolderEdit Edit, string Name, string? Asked)> valid = [];
        var error = await CommitAsync(writer, WriteImpact.Removal, account =>
        {
            valid.Clear();
            JmapError? last = null;
            foreach (var (id, patch) in updates)
            {
                var old = Find(account, id);
                var current = old is null ? null : MailboxFeature.Describe(account, old);
                (var patched, last) = current is null ? JmapError.NotFound : JsonPatch.Apply(current, patch);
                if (patched is not null)
                {
                    var fields = new JsonFields(patched);
                    fields.RequireUnchanged(current!, current!.Select(static one => one.Key).Except(Settable));
                    var edit = Read(fields, writer.Call.Request, account, old);
                    last = fields.CheckProperties();
                    valid.AddRange(last is null ? [(id, edit, edit.Name ?? old!.Name, patched["name"].AsText())] : []);
                }
            }

            return valid.Count < 2 ? (valid is [] ? last : null, [.. valid.Select(static one => one.Edit)]) : (null,
            [
                .. valid.Select(static one => StepAside(one.Edit)),
                .. valid.Select(static one => one.Edit.Parent is null ? one.Edit
                    : one.Edit with { Name = one.Name }),
            ]);
        });
        if (error is null)
        {
            valid.ForEach(one => results[one.Id] =
                one.Name == one.Asked ? default(MethodResult) : new JsonObject { ["name"] = one.Name });
        }
        else if (updates is [var only])
        {
            results[only.Id] = error;
        }

        static FolderEdit StepAside(FolderEdit edit) => new(edit.Folder)
        {
            Name = edit.Parent is null ? null : $"{Guid.NewGuid():N}", SpecialUse = edit.SpecialUse is null ? null : "",
        };
    }
}
