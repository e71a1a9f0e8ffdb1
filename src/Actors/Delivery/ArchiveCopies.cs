using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>The archive copies of one message.</summary>
/// <param name="Rows">They must be committed with the message.</param>
/// <param name="Events">The trace events, also of the copies that are not made.</param>
/// <param name="Returned">The digest of a message that claims to come from an archive, or null.</param>
internal sealed record ArchivePlan(ImmutableArray<SpoolRow> Rows, List<TraceEvent> Events, string? Returned);

/// <summary>
/// Adds a spool row for the archive of each tenant that sends or receives a message (decision 67). The row has the null
/// sender, so nothing that happens to it reaches the message's sender.
/// </summary>
/// <remarks>The asynchronous methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class ArchiveCopies(
    MailProfiles profiles, AccountDirectory directory, ArchiveLoops loops, ISpoolStore spool,
    MailTrace trace, TimeProvider time, ILoggerFactory logs)
{
    /// <summary>The local part that names the forwarder in the trace and in Delivered-To. It needs no user.</summary>
    public const string Forwarder = "archive-copy";

    private const int LoggedMax = 10_000;

    private const MessageTraits KeptTraits =
        MessageTraits.Binary | MessageTraits.Utf8Header | MessageTraits.SenderChecked;

    private readonly ILogger _log = logs.CreateLogger("MailCluster.Delivery");

    // Limits the log to one line in an hour for each tenant.
    private readonly BoundedCache<TenantId, bool> _logged = new(LoggedMax, TimeSpan.FromHours(1), time);

    /// <summary>Returns why the tenant's copies cannot go to this address now, or null if they can.</summary>
    public async ValueTask<string?> FindProblemAsync(ArchiveTarget target) => (await ResolveAsync(target)).Problem;

    /// <summary>Returns null if none of the message's tenants has an archive.</summary>
    public async ValueTask<ArchivePlan?> PlanAsync(AcceptedMessage message)
    {
        if (await TargetsAsync(await TenantsOfAsync(message)) is not [_, ..] all)
        {
            return null;
        }

        var envelope = message.Envelope;
        var original = new SpoolRow(
            default, default, message.Body, checked((uint)message.Octets), message.WireOctets,
            new("", "", envelope.Body, envelope.SmtpUtf8, null) { Origin = message.Origin }, time.GetUtcNow(), 0, null,
            null, message.Traits);
        var returned = await loops.DigestIfReturnedAsync(message);
        var (rows, events) = (ImmutableArray.CreateBuilder<SpoolRow>(), new List<TraceEvent>());
        foreach (var target in all)
        {
            var (mailbox, problem) = await ResolveAsync(target);
            var row = RowOf(original, target, mailbox, envelope.RequiresTls);
            if (problem is null && returned is not null && await MayLeaveAsync(target) && loops.WasArchived(returned))
            {
                problem = "the same message has come back from the archive before";
            }

            if (problem is null)
            {
                rows.Add(row);
                events.Add(SpoolSender.EventOf(row, TraceKind.Waiting, "queued for the archive"));
            }
            else
            {
                events.Add(Skipped(original, target, problem));
            }
        }

        return new(rows.DrainToImmutable(), events, returned);
    }

    /// <summary>Returns the copies for the other tenants that a script's redirect leads into.</summary>
    /// <param name="copy">The redirected message.</param>
    /// <param name="planned">The rows that the same delivery already adds.</param>
    public async ValueTask<List<SpoolRow>> OfRedirectAsync(
        SpoolRow copy, RecipientVerdict.Local to, TenantId from, List<SpoolRow> planned)
    {
        List<SpoolRow> rows = [];
        var tenants = await TenantsOfAsync(SmtpAddress.Read(copy.Envelope.Recipient), to.Mailboxes, to.Elsewhere);
        foreach (var target in await TargetsAsync(tenants.Where(tenant => tenant != from)))
        {
            var (mailbox, problem) = await ResolveAsync(target);
            if (problem is not null)
            {
                trace.Add(Skipped(copy, target, problem));
            }
            else if (!planned.Exists(row => row.IsArchiveCopy && row.Envelope.Recipient == target.Address))
            {
                rows.Add(RowOf(copy, target, mailbox, requiresTls: false));
            }
        }

        return rows;
    }

    /// <summary>Returns whether a copy goes to a relay host that must not archive it again.</summary>
    public async ValueTask<bool> NeedsMarkAsync(RemoteCopy copy) =>
        copy.Clearance?.Route is { Kind: RouteKind.RelayHost or RouteKind.ForwardToRelayHost or RouteKind.Archive } way
        && await directory.FindHostedAsync(copy.Queue.Domain, CancellationToken.None) is { TrustedServers: not null } to
        && (way.Kind == RouteKind.RelayHost || way.Tenant == to.Tenant)
        && await TargetsAsync([to.Tenant]) is [var target] && await FindProblemAsync(target) is null;

    public void Committed(ArchivePlan plan)
    {
        plan.Events.ForEach(what => trace.Add(what));
        if (plan.Returned is { } digest)
        {
            loops.Archived(digest);
        }
    }

    private static string DomainOf(string address) => address[(address.LastIndexOf('@') + 1)..];

    /// <summary>The envelope sender counts only for a RelayFrom host, because anybody else can forge it.</summary>
    private async ValueTask<List<TenantId>> TenantsOfAsync(AcceptedMessage message)
    {
        List<TenantId> tenants = [message.Origin.Tenant];
        if (message is { Origin.Kind: OriginKind.Host, Envelope.From.Domain: { } domain })
        {
            tenants.Add(await directory.FindTenantAsync(domain, CancellationToken.None) ?? default);
        }

        foreach (var to in message.Envelope.Recipients)
        {
            tenants.AddRange(await TenantsOfAsync(to.Path, to.Mailboxes, to.Elsewhere));
        }

        // These are the copies for junk folders and the quarantine.
        foreach (var row in message.ExtraRows.Where(
            static row => row.Remote is not { FollowsMx: true, ForwardedBy: null }))
        {
            var address = SmtpAddress.Read(row.Remote?.ForwardedBy ?? row.Envelope.Recipient);
            tenants.AddRange(await TenantsOfAsync(address, row.Mailbox == default ? [] : [row.Mailbox], []));
        }

        return ArchiveMark.IsFromClient(message.Head.Span) && IPAddress.TryParse(message.Source, out var client)
            ? [.. tenants.Except(await TrustingAsync(message, client)), message.Origin.Tenant] : tenants;
    }

    /// <summary>Returns the tenants of the recipients whose domains trust the client as their other server.</summary>
    private async ValueTask<List<TenantId>> TrustingAsync(AcceptedMessage message, IPAddress client)
    {
        List<TenantId> tenants = [];
        foreach (var path in message.Envelope.Recipients.Select(static to => to.Path).Concat(message.ExtraRows
            .Select(static row => SmtpAddress.Read(row.Remote?.ForwardedBy ?? row.Envelope.Recipient))))
        {
            if (await directory.IsOldServerAsync(client, path))
            {
                tenants.Add(await directory.FindTenantAsync(path, CancellationToken.None) ?? default);
            }
        }

        return tenants;
    }

    private async ValueTask<List<TenantId>> TenantsOfAsync(
        SmtpPath address, ImmutableArray<MailboxId> mailboxes, ImmutableArray<RemoteTarget> remote)
    {
        if (remote is [{ BypassesTenant: true }])
        {
            return [];
        }

        List<TenantId> tenants =
        [
            await directory.FindTenantAsync(address, CancellationToken.None) ?? default,
            .. remote.Select(static target => target.Route.Tenant),
        ];
        foreach (var mailbox in mailboxes)
        {
            tenants.Add((await profiles.FindAsync(mailbox))?.Tenant ?? default);
        }

        return tenants;
    }

    private async ValueTask<List<ArchiveTarget>> TargetsAsync(IEnumerable<TenantId> tenants)
    {
        List<ArchiveTarget> targets = [];
        foreach (var tenant in await profiles.FilterAsync(tenants, static profile => profile.Archive is not null))
        {
            if (await profiles.GetAsync(tenant) is { Archive: { } target })
            {
                targets.Add(target);
            }
        }

        return targets;
    }

    /// <summary>A local copy goes to the user's own mailbox, despite forwarding or a suspension.</summary>
    private async ValueTask<(MailboxId Mailbox, string? Problem)> ResolveAsync(ArchiveTarget target)
    {
        if (await MayLeaveAsync(target)
            && !await directory.IsLocalAsync(DomainOf(target.Address), target.Tenant, CancellationToken.None))
        {
            return (default, null);
        }

        if (await directory.FindLoginAsync(target.Address, CancellationToken.None) is not { } user
            || user.Tenant != target.Tenant)
        {
            return (default, $"{target.Address} is not a user of the tenant");
        }

        var isRelayed = !user.Allows(MailboxAction.Archive)
            && await directory.FindHostedAsync(user.DomainName, CancellationToken.None) is { Relay: not null };
        return (isRelayed ? default : user.Id.Mailbox, null);
    }

    /// <summary>A local archive turns into a remote one only if its tenant's own domain has that routing.</summary>
    private async ValueTask<bool> MayLeaveAsync(ArchiveTarget target)
    {
        if (target.IsRemote)
        {
            return true;
        }

        var domain = await directory.FindHostedAsync(DomainOf(target.Address), CancellationToken.None);
        return domain is { Routing: DomainRouting.Remote } && domain.Tenant == target.Tenant;
    }

    private SpoolRow RowOf(SpoolRow original, ArchiveTarget target, MailboxId mailbox, bool requiresTls)
    {
        var envelope = original.Envelope;
        var queue = new QueueKey(DomainName.ToAscii(DomainOf(target.Address)), target.Tenant);
        var remote = new RemoteTarget(target.Address, queue, $"{Forwarder}@{target.Domain}")
        {
            Route = new(RouteKind.Archive, target.Tenant),
        };
        var isUtf8 = envelope.SmtpUtf8 || !System.Text.Ascii.IsValid(target.Address);
        return new(
            spool.NextId(), mailbox, original.Body, original.Octets, original.WireOctets,
            new("", target.Address, envelope.Body, isUtf8, null)
            {
                Origin = envelope.Origin, Wishes = new(NotifyOn.Never),
            },
            original.Queued, 0, DateTimeOffset.UnixEpoch, null,
            (original.Traits & KeptTraits) | MessageTraits.ArchiveCopy
                | (mailbox == default ? MessageTraits.LoopChecked : MessageTraits.None))
        {
            Remote = mailbox != default ? null
                : RemoteCopy.For(envelope.Origin!, remote, requiresTls ? SpoolMarks.RequiresTls : SpoolMarks.None),
        };
    }

    private TraceEvent Skipped(SpoolRow original, ArchiveTarget target, string problem)
    {
        if (!_logged.TryGet(target.Tenant, out _))
        {
            _logged.Set(target.Tenant, true);
            DeliveryLog.NotArchived(_log, original.Body.Value, target.Domain, problem);
        }

        return new(
            default, TraceKind.Removed, original.Body, default, original.Octets, "", "", $"{Forwarder}@{target.Domain}",
            "", $"not archived: {problem}");
    }
}
