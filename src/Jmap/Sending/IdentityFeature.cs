using System.Text.Encodings.Web;
using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Records;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Sending;

/// <summary>Identity (RFC 8621 §6).</summary>
internal sealed class IdentityFeature(Journal journal, Identities identities, TimeProvider time) : RecordType(
    journal, "Identity", Capability.Submission, "name", "email", "replyTo", "bcc", "textSignature", "htmlSignature",
    "mayDelete")
{
    private static readonly JsonSerializerOptions Unescaped =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public override IEnumerable<JmapMethod> Methods =>
    [
        Get(), Changes(),
        Method("set", call => !call.Account.Rights.Has(AccessRights.Member)
            ? new(JmapError.Forbidden("Only members who may write and send can change the identities."))
            : SetAsync(call, (set, _) => ChangeAsync(call, set))),
    ];

    public override bool IsIn(JmapAccount account) => SubmissionFeature.IsOffered(account);

    protected override async ValueTask<JsonObject[]> ListAsync(JmapAccount account) =>
        [.. (await identities.ListAsync(account.Mailbox)).Select(Describe)];

    private static JsonObject Describe(Identity identity)
    {
        var json = ReadSettings(new(ParseStored(identity.Row.Settings)), identity.DefaultName);
        (json["id"], json["email"], json["mayDelete"]) = (identity.Id, identity.Email, identity.IsAdded);
        return json;
    }

    /// <summary>A Bcc or Reply-To address diverts mail as forwarding does, also that of other members.</summary>
    private static AuditScope Audit(JmapCall call, string action) => new(
        new(call.Request.User.Address, AuditActor.UserRole, ClientOf(call).ToString()), action,
        call.Request.User.Tenant, call.Account.Address, new(call.Account.Mailbox.Value));

    private static JsonObject ReadSettings(JsonFields fields, string defaultName) => new()
    {
        ["name"] = fields.Text("name") ?? defaultName,
        ["replyTo"] = ReadAddresses(fields, "replyTo"),
        ["bcc"] = ReadAddresses(fields, "bcc"),
        ["textSignature"] = fields.Text("textSignature") ?? "",
        ["htmlSignature"] = fields.Text("htmlSignature") ?? "",
    };

    private static JsonArray? ReadAddresses(JsonFields fields, string name)
    {
        if (fields.Objects(name) is not { } given)
        {
            return null;
        }

        var list = new JsonArray();
        foreach (var one in given.Select(static one => new JsonFields(one)))
        {
            list.Add((JsonNode)new JsonObject { ["name"] = one.Text("name"), ["email"] = one.RequiredText("email") });
            if (one.CheckProperties() is not null)
            {
                fields.Refuse(name, "must be an array of objects with a name and an email");
                return null;
            }
        }

        return list;
    }

    private async ValueTask ChangeAsync(JmapCall call, SetCall set)
    {
        var all = await identities.ListAsync(call.Account.Mailbox);
        await set.RunAsync(
            given => CreateAsync(call, all, given),
            (id, patch) => all.Find(one => one.Id == id) is { } identity
                ? UpdateAsync(call, all, identity, patch) : new(JmapError.NotFound),
            async id =>
            {
                var identity = all.Find(one => one.Id == id);
                if (identity is not { IsAdded: true })
                {
                    return identity is null ? JmapError.NotFound
                        : JmapError.Forbidden("This identity exists as long as the account may use its address.");
                }

                using var audit = Audit(call, "identity.remove").Set("email", identity.Email, null);
                await identities.Store.DeleteAsync(call.Account.Mailbox, identity.Row.Name);
                return null;
            });
    }

    private async ValueTask<MethodResult> CreateAsync(JmapCall call, List<Identity> all, JsonObject given)
    {
        var fields = new JsonFields(given);
        var (email, settings) = (fields.RequiredText("email"), ReadSettings(fields, ""));
        if (!EnvelopeAddress.IsValid(email))
        {
            fields.Refuse("email", "must be an email address");
        }

        if (fields.CheckProperties() is { } error)
        {
            return error;
        }

        var owner = await identities.OwnerOfAsync(call.Account.Mailbox);
        if (!await identities.MayUseAsync(owner, email))
        {
            return new JmapError("forbiddenFrom", $"This account may not send as {email}.");
        }

        var row = new IdentityRow($"{Guid.CreateVersion7(time.GetUtcNow()):N}", Identities.Shorten(owner, email), "{}");
        return await SaveAsync(call, all, new(row, email, ""), settings)
            ?? (MethodResult)Unlike(given, Describe(all[^1]));
    }

    private async ValueTask<MethodResult> UpdateAsync(
        JmapCall call, List<Identity> all, Identity identity, JsonObject patch)
    {
        var current = Describe(identity);
        var patched = JsonPatch.Apply(current, patch);
        if (patched.Value is not { } wanted)
        {
            return patched;
        }

        var fields = new JsonFields(wanted);
        fields.RequireUnchanged(current, "id", "email", "mayDelete");
        var settings = ReadSettings(fields, "");
        return fields.CheckProperties() ?? await SaveAsync(call, all, identity, settings);
    }

    /// <summary>Stores what differs from the defaults, and moves the identity to the end of the list.</summary>
    private async ValueTask<JmapError?> SaveAsync(
        JmapCall call, List<Identity> all, Identity identity, JsonObject settings)
    {
        var own = Unlike(ReadSettings(new([]), identity.DefaultName), settings);
        var row = identity.Row with { Settings = own.ToJsonString(Unescaped) };
        if (row.Settings.Length > IdentityStore.SettingsMax)
        {
            return new("tooLarge", $"An identity can have at most {IdentityStore.SettingsMax} characters.");
        }

        using var audit = Audit(call, "identity.set").Set("email", null, identity.Email);
        var old = Describe(identity);
        foreach (var (name, value) in settings)
        {
            _ = audit.Set(name, old[name]?.ToJsonString(Unescaped), value?.ToJsonString(Unescaped));
        }

        if (!await identities.SaveAsync(call.Account.Mailbox, row, all))
        {
            return new("overQuota", $"At most {IdentityStore.RowsMax} identities can be added or changed.");
        }

        all.Remove(identity);
        all.Add(identity with { Row = row });
        return null;
    }
}
