using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Records;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Quotas;

/// <summary>Quota (RFC 9425). As in IMAP, the tenant's total appears only while it leaves less room.</summary>
internal sealed class QuotaFeature(Journal journal, MailboxQuotas quotas, IMailStore store) : RecordType(
    journal, "Quota", Capability.Quota, "resourceType", "used", "hardLimit", "scope", "name", "types", "warnLimit",
    "softLimit", "description")
{
    public override IEnumerable<Capability> Capabilities => [new(Capability.Quota) { IsIn = IsIn }];

    public override IEnumerable<JmapMethod> Methods =>
    [
        Get(), Changes(),
        .. Queries(
            ["name", "scope", "resourceType", "type"], ReadCondition, ("name", static one => one["name"].AsText()!),
            ("used", static one => (long)one["used"]!)),
    ];

    public override bool IsIn(JmapAccount account) => AccessRules.ShowsQuota(account.AnyRights);

    /// <summary>A client gets no quota for types that it does not use (RFC 9425 §4.1).</summary>
    protected override bool ShowsObjects(JmapCall call) => call.Request.Using.Contains(Capability.Mail);

    protected override async ValueTask<JsonObject[]> ListAsync(JmapAccount account)
    {
        var quota = await quotas.FindAsync(account.Mailbox, CancellationToken.None);
        (long Used, long? Limit) own = quota?.Limits.Storage.Value is { } limit
            ? (await store.Quotas.UsedOctetsAsync(account.Mailbox, CancellationToken.None), limit) : (0, null);
        var tighter = TenantStorage.Tighter(own, await quotas.ShowTenantAsync(quota, CancellationToken.None));
        return
        [
            .. Describe("mailbox", "account", own, quota?.Limits.WarningOctets),
            .. Describe("organization", "domain", tighter == own ? default : tighter, null),
        ];
    }

    private static JsonObject[] Describe(string name, string scope, (long Used, long? Limit) quota, long? warning) =>
        quota.Limit is not { } limit ? [] :
        [
            new()
            {
                ["id"] = name,
                ["resourceType"] = "octets",
                ["used"] = quota.Used,
                ["hardLimit"] = Math.Min(limit, JsonValues.IntMax),
                ["scope"] = scope,
                ["name"] = name,
                ["types"] = new JsonArray("Email"),
                ["warnLimit"] = warning < Math.Min(limit, JsonValues.IntMax) ? warning : null,
                ["softLimit"] = null,
                ["description"] = null,
            },
        ];

    private static Func<JsonObject, bool> ReadCondition(JsonFields filter)
    {
        var (name, scope) = (filter.Text("name"), filter.Text("scope"));
        var isOfMail = (filter.Text("resourceType"), filter.Text("type")) is (null or "octets", null or "Email");
        return one => isOfMail && Contains(one["name"], name) && (scope is null || scope == one["scope"].AsText());
    }
}
