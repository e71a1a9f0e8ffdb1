using System.Collections.Immutable;
using System.Text;
using System.Text.Unicode;
using MailCluster.Actors.Sieve;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Records;
using MailCluster.Shared.ManageSieve;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Filters.Sieve;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Sieve;

/// <summary>Runs one SieveScript/set (RFC 9661 §2.4) as the commands that a ManageSieve client would send.</summary>
internal sealed class ScriptChanges(JmapCall call, ScriptIdStore scripts, SieveScriptStore store, BlobFinder blobs)
{
    /// <summary>The objects in "created" and "updated", to which an activation adds "isActive".</summary>
    private readonly Dictionary<string, JsonObject> _reported = [];

    private ImmutableArray<IdentifiedScript> _all;

    /// <summary>The person, as if the login had opened the account's mailbox.</summary>
    private SaslIdentity User => call.Account.Mailbox == call.Request.User.Mailbox ? call.Request.User
        : call.Request.User with
        {
            Delegation = new(new(call.Account.Mailbox.Value), call.Account.Address, call.Account.Rights, false),
        };

    private SieveOwner Owner => SieveOwner.Of(Acting.Of(User));

    public static JsonObject Describe(IdentifiedScript script) => new()
    {
        ["id"] = script.Id,
        ["name"] = script.Name,
        ["blobId"] = SieveFeature.BlobIdOf(script),
        ["isActive"] = script.IsActive,
    };

    /// <summary>Reads a blob and compiles it.</summary>
    public async ValueTask<(byte[] Content, JmapError? Error)> ReadAsync(string blobId)
    {
        call.Request.Aborted.ThrowIfCancellationRequested();
        if (await blobs.FindAsync(call, call.Request.Resolve(blobId)) is not { } blob)
        {
            return ([], JmapError.InvalidProperties("There is no such blob.", "blobId"));
        }

        var tooLarge = ScriptRules.CheckSize(blob.Size);
        var content = tooLarge is null ? await blob.ReadAllAsync() : [];
        return (content, !Utf8.IsValid(content) ? new("invalidSieve", "The script is not valid UTF-8.")
            : ErrorOf(tooLarge ?? await Task.Run(() => store.Check(Owner, content))));
    }

    public async ValueTask RunAsync(SetCall set, string? activate, bool deactivates)
    {
        _all = await scripts.ListAsync(call.Account.Mailbox);
        await set.RunAsync(CreateAsync, UpdateAsync, DestroyAsync);
        var old = _all.FirstOrDefault(static one => one.IsActive);
        var next = Find(call.Request.Resolve(activate ?? "")) ?? (deactivates ? null : old);
        if (set.HasFailures || next == old)
        {
            return;
        }

        // An imported script may not compile.
        if (await ChangeAsync(
            new ScriptRequest.Activate(next?.Name), () => store.ActivateAsync(Owner, next?.Name, default)) is { } error)
        {
            set.ReportUpdate((next ?? old)!.Id, error);
            return;
        }

        foreach (var script in new[] { old, next }.OfType<IdentifiedScript>())
        {
            if (!_reported.TryGetValue(script.Id, out var reported))
            {
                set.ReportUpdate(script.Id, reported = []);
            }

            reported["isActive"] = script == next;
        }
    }

    private IdentifiedScript? Find(string id) => _all.FirstOrDefault(one => one.Id == id);

    private IdentifiedScript? FindNamed(string? name) => _all.FirstOrDefault(one => one.Name == name);

    private string ReadName(JsonFields fields, string? old)
    {
        var name = fields.Text("name") ?? old ?? Enumerable.Range(1, _all.Length + 1)
            .Select(static number => FormattableString.Invariant($"script-{number}"))
            .First(free => FindNamed(free) is null);
        if (name != old && Encoding.UTF8.GetByteCount(name) > SieveFeature.NameBytesMax)
        {
            fields.Refuse("name", "is too long");
        }

        return name;
    }

    private async ValueTask<MethodResult> CreateAsync(JsonObject given)
    {
        var fields = new JsonFields(given);
        var (name, blobId) = (ReadName(fields, null), fields.RequiredText("blobId"));
        if (fields.Flag("isActive") == true)
        {
            fields.Refuse("isActive", "is set by onSuccessActivateScript");
        }

        var (content, error) = fields.CheckProperties() is { } invalid ? ([], invalid) : await ReadAsync(blobId);
        error ??= await PutAsync(name, content, static stored => stored is null ? null : ScriptRules.AlreadyExists);
        return error is null && FindNamed(name) is { } script
            ? _reported[script.Id] = Describe(script) : error ?? JmapError.NotFound;
    }

    private async ValueTask<MethodResult> UpdateAsync(string id, JsonObject patch)
    {
        if (Find(id) is not { } script)
        {
            return JmapError.NotFound;
        }

        var current = Describe(script);
        var patched = JsonPatch.Apply(current, patch);
        var fields = new JsonFields(patched.Value ?? []);
        fields.RequireUnchanged(current, "id", "isActive");
        var (name, blobId) = (ReadName(fields, script.Name), fields.RequiredText("blobId"));
        var (content, error) = (script.Content, patched.Error ?? fields.CheckProperties());
        var isReplaced = blobId != current["blobId"].AsText();
        if (error is null && isReplaced)
        {
            // The content is checked before the rename, so that a refused update changes nothing.
            (content, error) = await ReadAsync(blobId);
            error ??= ErrorOf(await store.HaveSpaceAsync(Owner, script.Name, content.Length, default));
        }

        error ??= name == script.Name ? null : await ChangeAsync(
            new ScriptRequest.Rename(script.Name, name), () => store.RenameAsync(Owner, script.Name, name, default),
            name);
        error ??= !isReplaced ? null
            : await PutAsync(name, content, static stored => stored is null ? ScriptRules.NotFound : null);
        var changed = RecordType.Unlike(fields.Source, Describe(script with { Name = name, Content = content }));
        return error is null && changed.Count > 0 ? _reported[id] = changed : error;
    }

    private async ValueTask<JmapError?> DestroyAsync(string id) => Find(id) is not { Name: var name }
        ? JmapError.NotFound
        : await ChangeAsync(new ScriptRequest.Delete(name), () => store.DeleteAsync(Owner, name, default));

    private ValueTask<JmapError?> PutAsync(string name, byte[] content, Func<StoredScript?, SieveOutcome?> objection) =>
        ChangeAsync(
            new ScriptRequest.Put(name, content),
            () => store.PutAsync(Owner, name, content, activates: false, objection, default), name);

    private async ValueTask<JmapError?> ChangeAsync(
        ScriptRequest request, Func<Task<SieveOutcome>> change, string? newName = null)
    {
        SieveOutcome outcome;
        using (ScriptAudit.Begin(request, User, RecordType.ClientOf(call).ToString(), "JMAP"))
        {
            outcome = await Task.Run(change);
        }

        if (outcome.IsDone || (outcome.Status == SieveStatus.AlreadyExists && FindNamed(newName) is null))
        {
            _all = await scripts.ListAsync(call.Account.Mailbox);
        }

        return ErrorOf(outcome, newName);
    }

    private JmapError? ErrorOf(SieveOutcome outcome, string? newName = null) => outcome.Status switch
    {
        SieveStatus.Done => null,
        SieveStatus.NotFound => JmapError.NotFound,
        SieveStatus.AlreadyExists =>
            new JmapError("alreadyExists", outcome.Message).With("existingId", FindNamed(newName)?.Id ?? "gone"),
        SieveStatus.Active => new("sieveIsActive", outcome.Message),
        SieveStatus.TooLarge => new("tooLarge", outcome.Message),
        SieveStatus.TooManyScripts or SieveStatus.OverQuota => new("overQuota", outcome.Message),
        SieveStatus.BadName => JmapError.InvalidProperties(outcome.Message, "name"),
        _ => new("invalidSieve", outcome.Message),
    };
}
