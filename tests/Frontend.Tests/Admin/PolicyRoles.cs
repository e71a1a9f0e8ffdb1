using MailCluster.Actors.Storage;
using MailCluster.Intake.JunkControl;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Filters;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for junk control, the quarantine, relays and feedback.</summary>
internal static class PolicyRoles
{
    /// <summary>A step of <see cref="RoleRow.Before"/> that puts a message for the user into the quarantine.</summary>
    public const string Quarantine = "quarantine";

    private const string Webhook = """{"url":"https://hook.test/","events":["mail.held"],"tenant":"{tenant}"}""";

    private const string AddWebhook = $"POST webhooks {Webhook}";

    private const string Door = """{"domains":["{domain}"],"door":{"imap":"127.0.0.1:2"},"force":true}""";

    private const string SetDoor = $"POST doors {Door}";

    private const string Block = """{"action":"block","senders":["bulk.test"]}""";

    public static RoleRow[] Rows { get; } =
    [
        new("GET junk-control", Who.ReadHost),
        new("GET junk-control/clients/{client}", Who.ReadHost) { Path = "junk-control/clients/192.0.2.1" },
        new("GET tenants/{name}/senders", Who.ReadTenant) { Path = "tenants/{tenant}/senders" },
        new("POST tenants/{name}/senders", Who.ChangeTenant, "sender.block", Block)
        {
            Path = "tenants/{tenant}/senders",
        },
        new("DELETE tenants/{name}/senders", Who.ChangeTenant, "sender.remove")
        {
            Path = "tenants/{tenant}/senders?sender=bulk.test", Before = ["POST tenants/{tenant}/senders " + Block],
        },
        new("GET users/{address}/senders", Who.ReadMailbox),
        new("POST users/{address}/senders", Who.ChangeMailbox, "sender.block", Block),
        new("DELETE users/{address}/senders", Who.ChangeMailbox, "sender.remove")
        {
            Path = "users/{address}/senders?sender=bulk.test", Before = ["POST users/{address}/senders " + Block],
        },
        new("GET tenants/{name}/quarantine", Who.ReadTenant) { Path = "tenants/{tenant}/quarantine" },
        new("PUT tenants/{name}/quarantine", Who.ChangeTenant, "quarantine.set", """{"enabled":true}""")
        {
            Path = "tenants/{tenant}/quarantine",
        },
        new("GET users/{address}/quarantine", Who.ReadAccess | Who.User) { Before = [Quarantine] },
        new("POST users/{address}/quarantine/{id}/release", Who.ChangeMailbox, "quarantine.release")
        {
            Before = ["""PUT tenants/{tenant}/quarantine {"enabled":true}""", Quarantine],
        },
        new("GET junk-control/learning", Who.ReadHost),
        new("GET tenants/{name}/junk-learning", Who.ReadTenant) { Path = "tenants/{tenant}/junk-learning" },
        new("PUT tenants/{name}/junk-learning", Who.ChangeTenant, "junk-learning.set", """{"enabled":false}""")
        {
            Path = "tenants/{tenant}/junk-learning",
        },
        new("GET domains/{domain}/reports", Who.ReadTenant),
        new("GET complaints", Who.ReadTenant),
        new("DELETE users/{address}/complaint-hold", Who.Host) { Status = 409 },
        new("GET webhooks", Who.ReadAccess) { Before = [AddWebhook] },
        new("POST webhooks", Who.ChangeTenant, "webhook.add", Webhook),
        new("GET webhooks/{id}", Who.ReadAccess) { Before = [AddWebhook] },
        new("PATCH webhooks/{id}", Who.ChangeTenant, "webhook.change", """{"enabled":false}""")
        {
            Before = [AddWebhook],
        },
        new("DELETE webhooks/{id}", Who.ChangeTenant, "webhook.remove") { Before = [AddWebhook] },
        new("POST webhooks/{id}/test", Who.ChangeTenant, "webhook.test") { Before = [AddWebhook] },
        new("POST webhooks/{id}/rotate", Who.ChangeTenant, "webhook.rotate") { Before = [AddWebhook] },
        new("GET quarantine", Who.ReadAccess) { Before = [Quarantine] },
        new("GET quarantine/{id}", Who.ReadAccess) { Before = [Quarantine] },
        new("POST quarantine/{id}/release", Who.ChangeTenant, "quarantine.release") { Before = [Quarantine] },
        new("DELETE quarantine/{id}", Who.ChangeTenant, "quarantine.remove") { Before = [Quarantine] },
        new("GET domains/{domain}/relay", Who.ReadTenant),
        new("PUT domains/{domain}/relay", Who.ChangeTenant, "domain.relay", """{"hosts":["old.relay.test"]}"""),
        new("DELETE domains/{domain}/relay", Who.ChangeTenant, "domain.relay")
        {
            Before = ["""PUT domains/{domain}/relay {"hosts":["old.relay.test"]}"""],
        },
        new("PUT domains/{domain}/relay/trust", Who.Host, "domain.relay-trust", """{"networks":["192.0.2.1"]}"""),
        new("GET doors", Who.Host),
        new("POST doors", Who.Host, "domain.door", Door),
        new("POST doors/remove", Who.Host, "domain.door", """{"domains":["{domain}"]}""") { Before = [SetDoor] },
        new("GET domains/{domain}/door", Who.Host) { Before = [SetDoor] },
        new("POST domains/{domain}/door/check", Who.Host) { Before = [SetDoor] },
        new("GET users/{address}/door", Who.Host),
        new("GET users/{address}/move", Who.Host),
        new("POST moves", Who.Host, "user.move", """{"state":"held","users":["{address}"],"force":true}"""),
        new("POST domains/{domain}/relay/test", Who.ChangeTenant, Body: "{}") { Status = 409 },
    ];

    /// <returns>A JSON text with the entry's id.</returns>
    public static async Task<string> QuarantineAsync(IServiceProvider services, AccountRecord user)
    {
        var store = services.GetRequiredService<IMailStore>();
        var (text, now) = ("Subject: offer\r\n\r\nBuy\r\n"u8.ToArray(), TimeProvider.System.GetUtcNow());
        var row = QuarantineRows.Parked(
            new SpoolRow(
                store.Spool.NextId(), user.Id.Mailbox, store.Bodies.NextId(), (uint)text.Length, (uint)text.Length,
                new("bulk@far.test", user.Address, SmtpBodyKind.SevenBit, false, null), now, 0, null, null,
                MessageTraits.Junk),
            user.Tenant);
        await services.GetRequiredService<QuarantineStore>().AddAsync(
            [new(row, user.Domain, now.AddDays(1), "", "offer", "test") { UserReleases = true }],
            TestContext.Current.CancellationToken);
        var unit = new CommitUnit(1, new StoreOperation.InsertBody(row.Body, text, text.Length, 0));
        unit.Contribute(store.Committer, null, new StoreOperation.InsertSpool(row));
        Assert.Equal(CommitOutcome.Committed, await unit.Completion);
        return FormattableString.Invariant($$"""{"id":"{{row.Id.Value}}"}""");
    }
}
