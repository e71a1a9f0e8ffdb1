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
        var namesNoMessage = request is { Id: null, MessageId: null };
        TracePlace? before = page.After is null ? null : position with { Block = long.MaxValue };
        var found = await trace.FindAsync(
            filter.Value with { IsDeliveryOnly = namesNoMessage }, before, EventsMax, cancellationToken);

        // An event without a message gets a negative key, and so a group of its own.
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

    private static Refusal? Check(TraceRequest request)
    {
        if (request is { Event: null, Reason: null })
        {
            return null;
        }

        return Refusal.Invalid("The search", "\"event\" and \"reason\" select single events. List the events instead.");
    }

    /// <summary>Shows a copy for another tenant as sent. Its filters and forwards stay hidden.</summary>
    private static TraceEvent Redact(Caller caller, in TraceEvent what, TraceView step)
    {
        var isHidden = caller.Tenant is not null && step is { Mailbox: null, Reason: null }
            && (what.Mailbox != default || TraceForwarding.IsForward(what.Reason));
        if (!isHidden)
        {
            return what;
        }

        var kind = what.Kind is TraceKind.Waiting or TraceKind.Delivered ? TraceKind.Sent : what.Kind;
        return what with { Kind = kind, Mailbox = default, Reason = "" };
    }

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
        var visible = new List<TraceEvent>();
        var steps = new List<TraceView>();
        var addresses = new Dictionary<long, string?>();
        foreach (var what in all)
        {
            if (await show(what) is { } step)
            {
                visible.Add(Redact(caller, what, step));
                steps.Add(step);
                addresses[what.Mailbox.Value] = step.Mailbox;
            }
        }

        if (visible is not [var first, ..])
        {
            return null;
        }

        var sender = visible.Find(static what => what.Sender.Length > 0).Sender ?? "";
        var subject = await FindSubjectAsync(caller, first, cancellationToken);
        var copies = DeliveryOutcomes.Of(visible).Select(
            copy => View(copy.Outcome, copy.Event, addresses.GetValueOrDefault(copy.Event.Mailbox.Value)));
        return new(steps[0].Message, first.Time, sender, subject, [.. copies], steps);
    }

    /// <summary>As in the quarantine, the help desk sees no subjects.</summary>
    private async Task<string?> FindSubjectAsync(Caller caller, TraceEvent first, CancellationToken cancellationToken)
    {
        if (first.Message == default || !caller.May(Permission.ReadAccess))
        {
            return null;
        }

        if (caller.Tenant is { } own)
        {
            var profile = await profiles.GetAsync(own);
            if (!profile.RecordsSubjects)
            {
                return null;
            }
        }

        foreach (var (tenant, subject) in await trace.FindSubjectsAsync(first.Message, first.Time, cancellationToken))
        {
            var isOfOtherTenant = caller.Tenant is not null && caller.Tenant != tenant;
            if (isOfOtherTenant)
            {
                continue;
            }

            var profile = await profiles.GetAsync(tenant);
            if (profile.RecordsSubjects)
            {
                return subject;
            }
        }

        return null;
    }
}
