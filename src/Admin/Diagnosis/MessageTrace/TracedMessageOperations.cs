using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Stores.Diagnosis;

namespace MailCluster.Admin.Diagnosis.MessageTrace;

/// <summary>Lists the trace by message, and manages whether it has a tenant's subjects.</summary>
internal sealed class TracedMessageOperations(
    CallerDirectory lookup, TraceOperations events, TraceSearch trace, SubjectSettingStore subjects,
    MailProfiles profiles)
{
    /// <summary>
    /// Each page groups this many of the newest matching events again. A page that began in the middle would take an
    /// early step of a message for its outcome.
    /// </summary>
    private const int EventsMax = 20_000;

    /// <summary>Lists messages by their latest step, newest first.</summary>
    public async Task<Outcome<TracedMessagePage>> ListAsync(
        Caller caller, TraceRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault ?? Check(request)) is { } refusal)
        {
            return refusal;
        }

        // The position has the time of the first page, and as its index the number of messages before this page.
        var position = default(TracePlace);
        if (page.After is not null && !TracePlace.TryParse(page.After, out position))
        {
            return PageRequest.InvalidAfter;
        }

        var filter = await events.FilterAsync(caller, request, cancellationToken);
        if (filter.IsRefused)
        {
            return filter.Refusal;
        }

        using var share = new BulkReads(caller.Tenant);
        var found = await trace.FindAsync(
            filter.Value with { IsDeliveryOnly = request is { Id: null, MessageId: null } },
            page.After is null ? null : position with { Block = long.MaxValue }, EventsMax, cancellationToken);
        var messages = found.Events.Index().GroupBy(
            static one => one.Item.Message == default ? ~one.Index : one.Item.Message.Value, static one => one.Item);
        var show = events.CreateViewer(caller, cancellationToken);
        var views = new List<TracedMessageView>();
        foreach (var (index, steps) in messages.Index().Skip(position.Index))
        {
            if (views.Count == page.Rows)
            {
                var next = new TracePlace(found.Events[0].Time.ToUnixTimeMilliseconds(), 0, index);
                return new TracedMessagePage(views, next.ToString(), null);
            }

            if (await ViewAsync(caller, steps.Reverse(), show, cancellationToken) is { } view)
            {
                views.Add(view);
            }
        }

        return new TracedMessagePage(
            views, null, found.Next is { } rest ? DateTimeOffset.FromUnixTimeMilliseconds(rest.Time + 1) : null);
    }

    public Task<Outcome<TraceSettings>> GetSettingsAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken).RunAsync<TraceSettings>(async tenant =>
            new TraceSettings((await profiles.GetAsync(tenant.Id)).RecordsSubjects));

    public Task<Outcome<TraceSettings>> SetSettingsAsync(
        Caller caller, string name, TraceSettings settings, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync<TraceSettings>(async tenant =>
        {
            var old = (await profiles.GetAsync(tenant.Id)).RecordsSubjects;
            using var audit = caller.Audit("trace.set", tenant.Id, tenant.Name).Set("subjects", old, settings.Subjects);
            await subjects.SetAsync(tenant.Id, settings.Subjects, cancellationToken);
            return settings;
        });

    private static Refusal? Check(TraceRequest request) => request is { Event: null, Reason: null } ? null
        : Refusal.Invalid("The search", "\"event\" and \"reason\" select single events. List the events instead.");

    private static TracedCopyView View(DeliveryOutcome outcome, in TraceEvent what, string? mailbox)
    {
        var recipient = what.Recipient.Length > 0 ? what.Recipient : mailbox;
        var target = TraceForwarding.TargetOf(what) is { Length: > 0 } remote ? remote : mailbox;
        return new(
            recipient, string.Equals(target, recipient, StringComparison.OrdinalIgnoreCase) ? null : target,
            outcome.ToString().ToLowerInvariant(),
            TraceForwarding.WithoutTarget(what.Reason) is { Length: > 0 } reason ? reason : null);
    }

    /// <summary>Derives the outcomes only from what the caller may see. Returns null if that is nothing.</summary>
    private async Task<TracedMessageView?> ViewAsync(
        Caller caller, IEnumerable<TraceEvent> all, Func<TraceEvent, ValueTask<TraceView?>> show,
        CancellationToken cancellationToken)
    {
        var (visible, steps) = (new List<TraceEvent>(), new List<TraceView>());
        var addresses = new Dictionary<long, string?>();
        foreach (var what in all)
        {
            if (await show(what) is { } step)
            {
                // For its sender, a copy for another tenant has been sent. Its filters and forwards stay hidden.
                var isHidden = caller.Tenant is not null && step is { Mailbox: null, Reason: null }
                    && (what.Mailbox != default || TraceForwarding.IsForward(what.Reason));
                var kind = what.Kind is TraceKind.Waiting or TraceKind.Delivered ? TraceKind.Sent : what.Kind;
                visible.Add(isHidden ? what with { Kind = kind, Mailbox = default, Reason = "" } : what);
                steps.Add(step);
                addresses[what.Mailbox.Value] = step.Mailbox;
            }
        }

        return visible is not [var first, ..] ? null : new(
            steps[0].Message, first.Time, visible.Find(static what => what.Sender.Length > 0).Sender ?? "",
            await FindSubjectAsync(caller, first, cancellationToken),
            [
                .. DeliveryOutcomes.Of(visible).Select(
                    copy => View(copy.Outcome, copy.Event, addresses.GetValueOrDefault(copy.Event.Mailbox.Value))),
            ],
            steps);
    }

    /// <summary>As in the quarantine, the help desk sees no subjects.</summary>
    private async Task<string?> FindSubjectAsync(Caller caller, TraceEvent first, CancellationToken cancellationToken)
    {
        if (first.Message == default || !caller.May(Permission.ReadAccess)
            || (caller.Tenant is { } own && await profiles.GetAsync(own) is { RecordsSubjects: false }))
        {
            return null;
        }

        foreach (var (tenant, subject) in await trace.FindSubjectsAsync(first.Message, first.Time, cancellationToken))
        {
            if ((caller.Tenant ?? tenant) == tenant && (await profiles.GetAsync(tenant)).RecordsSubjects)
            {
                return subject;
            }
        }

        return null;
    }
}
