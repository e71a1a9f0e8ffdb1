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

        TimeSpan? keepFor = null;
        if (settings.KeepFor is { } text)
        {
            if (!Quantity.TryParseDuration(text, out var given) || given < s_keepForMin || given > s_keepForMax)
            {
                return Refusal.Invalid("The time to keep messages", "Use a time such as 12h or 30d, up to 90d.");
            }

            keepFor = given;
        }

        if (await lookup.FindTenantAsync(caller, name, cancellationToken) is not { } tenant)
        {
            return Refusal.NotFound("tenant", name);
        }

        var old = await store.FindRuleAsync(tenant.Id, cancellationToken);
        QuarantineRule? now = null;
        if (settings.Enabled)
        {
            now = new QuarantineRule(
                KeepFor: keepFor ?? old?.KeepFor ?? s_keepFor,
                ForUsers: settings.Users ?? old?.ForUsers ?? true,
                HasDigest: settings.Digest ?? old?.HasDigest ?? false);
        }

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
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        return await SearchAsync(scope.Value.Id, null, request.Q, page, cancellationToken);
    }

    /// <summary>Lists the entries that the user's own tenant keeps for the user.</summary>
    public Task<Outcome<Page<QuarantinedView>>> SearchOfUserAsync(
        Caller caller, string address, string? query, PageRequest page, CancellationToken cancellationToken)
    {
        var permission = caller.Role == Role.User ? Permission.ReadMailbox : Permission.ReadAccess;
        return members.User(caller, permission, MemberTask.Quarantine, address, cancellationToken)
            .RunAsync<Page<QuarantinedView>>(async user =>
            {
                if (await IsHiddenAsync(caller, user, cancellationToken))
                {
                    return new Page<QuarantinedView>([], null);
                }

                return await SearchAsync(user.Tenant, user.Id.Mailbox, query, page, cancellationToken);
            });
    }

    /// <summary>Like <see cref="ReleaseAsync"/>, for one of the user's entries.</summary>
    public Task<Refusal?> ReleaseOfUserAsync(
        Caller caller, string address, string id, CancellationToken cancellationToken) =>
        members.User(caller, Permission.ChangeMailbox, MemberTask.Quarantine, address, cancellationToken)
        .RunAsync(user => ReleaseForAsync(caller, user, id, cancellationToken));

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

        return View(entry) with { Header = await ReadHeaderAsync(entry, cancellationToken) };
    }

    /// <summary>Delivers the message as if it were not junk.</summary>
    public Task<Refusal?> ReleaseAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        ChangeAsync(caller, id, "quarantine.release", rows.ReleaseAsync, cancellationToken);

    public Task<Refusal?> RemoveAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        ChangeAsync(caller, id, "quarantine.remove", rows.RemoveAsync, cancellationToken);

    private static bool TryNumber(string text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    /// <summary>Reads "time-id". The first page starts before the latest possible time.</summary>
    private static bool TryParseAfter(string? after, out (long Received, long Id) before)
    {
        before = (Received: long.MaxValue, Id: 0);
        if (after is null)
        {
            return true;
        }

        if (after.Split('-') is not [var received, var id])
        {
            return false;
        }

        return TryNumber(received, out before.Received) && TryNumber(id, out before.Id);
    }

    private static string PositionOf(QuarantineEntry entry) => string.Create(
        CultureInfo.InvariantCulture, $"{entry.Row.Queued.ToUnixTimeMilliseconds()}-{entry.Row.Id.Value}");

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
    private async Task<bool> IsHiddenAsync(Caller caller, AccountRecord user, CancellationToken cancellationToken)
    {
        if (caller.Role != Role.User)
        {
            return false;
        }

        var rule = await store.FindRuleAsync(user.Tenant, cancellationToken);
        return rule is not { ForUsers: true };
    }

    private async Task<Refusal?> ReleaseForAsync(
        Caller caller, AccountRecord user, string id, CancellationToken cancellationToken)
    {
        if (!TryNumber(id, out var number))
        {
            return Refusal.NotFound(Kind, id);
        }

        if (await IsHiddenAsync(caller, user, cancellationToken))
        {
            return Refusal.NotFound(Kind, id);
        }

        var entry = await store.FindAsync(new SpoolId(number), time.GetUtcNow(), cancellationToken);
        if (entry is null || entry.Row.Mailbox != user.Id.Mailbox || entry.Tenant != user.Tenant)
        {
            return Refusal.NotFound(Kind, id);
        }

        if (caller.Role == Role.User && !entry.UserReleases)
        {
            return Refusal.Forbidden("Only an administrator can release this message.");
        }

        var wasReleased = await rows.ReleaseAsync(entry, Audit(caller, "quarantine.release", entry, user.Id));
        return wasReleased ? null : Refusal.NotFound(Kind, id);
    }

    private async Task<string> ReadHeaderAsync(QuarantineEntry entry, CancellationToken cancellationToken)
    {
        var readable = bodies.MayBeObject(entry.Row.Octets) ? ISealedBodies.InlineOctets : entry.Row.Octets;
        var octets = new byte[Math.Min(readable, HeaderOctetsMax)];
        var count = await bodies.ReadAsync(entry.Row.Body, 0, octets, cancellationToken);
        var headerLength = MessageHeader.Read(octets.AsMemory(0, count), true)!.BodyAt;
        var printable = Encoding.UTF8.GetString(octets, 0, headerLength)
            .Where(static c => c != '\r')
            .Select(static c => char.IsControl(c) && c is not ('\n' or '\t') ? '\uFFFD' : c);
        return string.Concat(printable).TrimEnd();
    }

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

        if (!TryParseAfter(page.After, out var before))
        {
            return PageRequest.InvalidAfter;
        }

        var entries = await store.SearchAsync(
            new(tenant, words, before, page.RowsToRead) { Mailbox = mailbox }, time.GetUtcNow(), cancellationToken);
        return page.Of(entries, View, PositionOf);
    }

    private async Task<QuarantineEntry?> FindAsync(Caller caller, string id, CancellationToken cancellationToken)
    {
        if (!TryNumber(id, out var number))
        {
            return null;
        }

        var entry = await store.FindAsync(new SpoolId(number), time.GetUtcNow(), cancellationToken);
        return entry is not null && caller.Manages(entry.Tenant) ? entry : null;
    }

    private async Task<Refusal?> ChangeAsync(
        Caller caller, string id, string action, Func<QuarantineEntry, AuditEntry, Task<bool>> change,
        CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (await FindAsync(caller, id, cancellationToken) is not { } entry)
        {
            return Refusal.NotFound(Kind, id);
        }

        var wasChanged = await change(entry, Audit(caller, action, entry, null));
        return wasChanged ? null : Refusal.NotFound(Kind, id);
    }
}
