using System.Globalization;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Intake.JunkControl;
using MailCluster.Remote.Signing;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Admin.Filters.Quarantine;

/// <summary>
/// Manages the tenants' quarantines. Entries show subjects and headers, so only administrators and each entry's own
/// user or members can read them. The help desk cannot.
/// </summary>
internal sealed class QuarantineOperations(
    CallerDirectory lookup, MemberDirectory members, QuarantineStore store, QuarantineRows rows, IBodyStore bodies,
    TimeProvider time)
{
    private const int WordsMax = 10;
    private const int SearchLengthMax = 500;
    private const int HeaderOctetsMax = 32 * 1024;
    private const string Kind = "quarantined message";

    private static readonly TimeSpan s_keepFor = TimeSpan.FromDays(30);
    private static readonly TimeSpan s_keepForMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_keepForMax = TimeSpan.FromDays(90);

    public Task<Outcome<QuarantineSettings>> GetSettingsAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken)
        .RunAsync<QuarantineSettings>(async tenant => View(await store.FindRuleAsync(tenant.Id, cancellationToken)));

    public async Task<Outcome<QuarantineSettings>> SetSettingsAsync(
        Caller caller, string name, QuarantineSettings settings, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var keepFor = s_keepFor;
        if (settings.KeepFor is { } text
            && (!Quantity.TryParseDuration(text, out keepFor) || keepFor < s_keepForMin || keepFor > s_keepForMax))
        {
            return Refusal.Invalid("The time to keep messages", "Use a time such as 12h or 30d, up to 90d.");
        }

        if (await lookup.FindTenantAsync(caller, name, cancellationToken) is not { } tenant)
        {
            return Refusal.NotFound("tenant", name);
        }

        var old = await store.FindRuleAsync(tenant.Id, cancellationToken);
        var now = !settings.Enabled ? null : new QuarantineRule(
            settings.KeepFor is null ? old?.KeepFor ?? keepFor : keepFor, settings.Users ?? old?.ForUsers ?? true,
            settings.Digest ?? old?.HasDigest ?? false);
        using var audit = caller.Audit("quarantine.set", tenant.Id, tenant.Name)
            .Set("keepFor", View(old).KeepFor, View(now).KeepFor)
            .Set("users", old?.ForUsers ?? true, now?.ForUsers ?? true)
            .Set("digest", old?.HasDigest ?? false, now?.HasDigest ?? false);
        await store.SetRuleAsync(tenant.Id, now, cancellationToken);
        return View(now);
    }

    public async Task<Outcome<Page<QuarantinedView>>> SearchAsync(
        Caller caller, QuarantineRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadAccess) is { } denied)
        {
            return denied;
        }

        var scope = await lookup.FindScopeAsync(caller, request.Tenant, cancellationToken);
        return scope.IsRefused ? scope.Refusal
            : await SearchAsync(scope.Value.Id, null, request.Q, page, cancellationToken);
    }

    /// <summary>Lists the entries that the user's own tenant keeps for the user.</summary>
    public Task<Outcome<Page<QuarantinedView>>> SearchOfUserAsync(
        Caller caller, string address, string? query, PageRequest page, CancellationToken cancellationToken) =>
        members.User(caller, caller.Role == Role.User ? Permission.ReadMailbox : Permission.ReadAccess,
            MemberTask.Quarantine, address, cancellationToken).RunAsync<Page<QuarantinedView>>(async user =>
                await IsHiddenAsync(caller, user, cancellationToken) ? new Page<QuarantinedView>([], null)
                    : await SearchAsync(user.Tenant, user.Id.Mailbox, query, page, cancellationToken));

    /// <summary>Like <see cref="ReleaseAsync"/>, for one of the user's entries.</summary>
    public Task<Refusal?> ReleaseOfUserAsync(
        Caller caller, string address, string id, CancellationToken cancellationToken) =>
        members.User(caller, Permission.ChangeMailbox, MemberTask.Quarantine, address, cancellationToken)
        .RunAsync(async user =>
            !TryNumber(id, out var number) || await IsHiddenAsync(caller, user, cancellationToken)
            || await store.FindAsync(new SpoolId(number), time.GetUtcNow(), cancellationToken) is not { } entry
            || entry.Row.Mailbox != user.Id.Mailbox || entry.Tenant != user.Tenant ? Refusal.NotFound(Kind, id)
            : caller.Role == Role.User && !entry.UserReleases
                ? Refusal.Forbidden("Only an administrator can release this message.")
            : await rows.ReleaseAsync(entry, Audit(caller, "quarantine.release", entry, user.Id)) ? null
            : Refusal.NotFound(Kind, id));

    public async Task<Outcome<QuarantinedView>> ShowAsync(Caller caller, string id, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadAccess) is { } denied)
        {
            return denied;
        }

        if (await FindAsync(caller, id, cancellationToken) is not { } entry)
        {
            return Refusal.NotFound(Kind, id);
        }

        var readable = bodies.MayBeObject(entry.Row.Octets) ? ISealedBodies.InlineOctets : entry.Row.Octets;
        var octets = new byte[Math.Min(readable, HeaderOctetsMax)];
        var count = await bodies.ReadAsync(entry.Row.Body, 0, octets, cancellationToken);
        var header = Encoding.UTF8.GetString(octets, 0, MessageHeader.Read(octets.AsMemory(0, count), true)!.BodyAt);
        return View(entry) with
        {
            Header = string.Concat(header.Where(static c => c != '\r')
                .Select(static c => char.IsControl(c) && c is not ('\n' or '\t') ? '\uFFFD' : c)).TrimEnd(),
        };
    }

    /// <summary>Delivers the message as if it were not junk.</summary>
    public Task<Refusal?> ReleaseAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        ChangeAsync(caller, id, "quarantine.release", rows.ReleaseAsync, cancellationToken);

    public Task<Refusal?> RemoveAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        ChangeAsync(caller, id, "quarantine.remove", rows.RemoveAsync, cancellationToken);

    private static bool TryNumber(string text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private static QuarantineSettings View(QuarantineRule? rule) =>
        rule is null ? new(false) : new(true, KeepForText.Write(rule.KeepFor), rule.ForUsers, rule.HasDigest);

    private static QuarantinedView View(QuarantineEntry entry) => new(
        entry.Row.Id.Value.ToString(CultureInfo.InvariantCulture),
        entry.Row.Body.Value.ToString("X", CultureInfo.InvariantCulture), entry.Row.Queued, entry.Expires,
        entry.Row.Envelope.Sender, entry.Author, entry.Mailbox ?? entry.Row.Envelope.Recipient, entry.Subject,
        entry.Reason, entry.Row.Octets)
    {
        UserCanRelease = entry.UserReleases,
    };

    private static AuditEntry Audit(Caller caller, string action, QuarantineEntry entry, AccountId? user) =>
        new AuditEntry(caller.Actor, action, entry.Tenant, View(entry).Recipient, user)
            .Set("message", null, View(entry).Message).Set("sender", null, entry.Row.Envelope.Sender);

    /// <summary>Entries that are left after a quarantine was turned off are for administrators only.</summary>
    private async Task<bool> IsHiddenAsync(Caller caller, AccountRecord user, CancellationToken cancellationToken) =>
        caller.Role == Role.User && await store.FindRuleAsync(user.Tenant, cancellationToken) is not { ForUsers: true };

    private async Task<Outcome<Page<QuarantinedView>>> SearchAsync(
        TenantId? tenant, MailboxId? mailbox, string? query, PageRequest page, CancellationToken cancellationToken)
    {
        if (page.Fault is { } fault)
        {
            return fault;
        }

        var words = (query ?? "").Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        if (words.Length > WordsMax || query?.Length > SearchLengthMax)
        {
            return Refusal.Invalid("The search", $"Use at most {WordsMax} words and {SearchLengthMax} characters.");
        }

        var before = (Received: long.MaxValue, Id: 0L);
        if (page.After is { } after && !(after.Split('-') is [var received, var id]
            && TryNumber(received, out before.Received) && TryNumber(id, out before.Id)))
        {
            return PageRequest.InvalidAfter;
        }

        return page.Of(
            await store.SearchAsync(
                new(tenant, words, before, page.RowsToRead) { Mailbox = mailbox }, time.GetUtcNow(), cancellationToken),
            View,
            static entry => string.Create(
                CultureInfo.InvariantCulture, $"{entry.Row.Queued.ToUnixTimeMilliseconds()}-{entry.Row.Id.Value}"));
    }

    private async Task<QuarantineEntry?> FindAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        TryNumber(id, out var number)
        && await store.FindAsync(new SpoolId(number), time.GetUtcNow(), cancellationToken) is { } entry
        && caller.Manages(entry.Tenant) ? entry : null;

    private async Task<Refusal?> ChangeAsync(
        Caller caller, string id, string action, Func<QuarantineEntry, AuditEntry, Task<bool>> change,
        CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        return await FindAsync(caller, id, cancellationToken) is { } entry
            && await change(entry, Audit(caller, action, entry, null)) ? null : Refusal.NotFound(Kind, id);
    }
}
