using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Storage;
using MailCluster.Calendars.Content;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Calendars.Scheduling;

/// <summary>Collects the mail of one change to a calendar, and the SCHEDULE-STATUS of each recipient.</summary>
internal sealed class Outbox(
    RecipientRoutes routes, MailboxQuotas quotas, CalendarUsers users, SaslIdentity user, DateTimeOffset now)
{
    // RFC 6638 §3.2.9
    private const string Sent = "1.1", Delivered = "1.2", UnknownUser = "3.7", NotDelivered = "5.1";

    private readonly Dictionary<string, string> _status = [];

    /// <summary>The writer who acts for the user in a shared calendar.</summary>
    public SaslIdentity? Agent { get; init; }

    public ImmutableArray<CollectionMail> Mail { get; private set; } = [];

    /// <param name="more">Traits in addition to those of all scheduling mail.</param>
    public async ValueTask AddAsync(IEnumerable<ItipMessage> messages, MessageTraits more = MessageTraits.None)
    {
        foreach (var unnamed in messages)
        {
            var message = WithSender(unnamed, await users.NameOfAsync(user));
            var from = ForSmtp(
                InvitationMail.IsMailable(message.Sender.Address) ? message.Sender.Address : user.Address);
            var (recipients, size) = (new List<string>(), message.Calendar.Size);
            foreach (var address in message.Recipients)
            {
                if ((_status[address] = await StatusOfAsync(address, from, size)) is Sent or Delivered)
                {
                    recipients.Add(ForSmtp(address));
                }
            }

            // One address that needs SMTPUTF8 must not keep the invitation from servers without it.
            foreach (var group in recipients.GroupBy(address => !Ascii.IsValid(address) || !Ascii.IsValid(from)))
            {
                var traits = more | MessageTraits.Scheduling | MessageTraits.AuthorVerified
                    | (group.Key ? MessageTraits.Utf8Header : MessageTraits.None);
                var mail = InvitationMail.Write(
                    message, from, [.. group], group.Key, now, Agent is null ? null : ForSmtp(Agent.Address),
                    await users.LanguageOfAsync(user));
                Mail = Mail.Add(new(from, [.. group], mail, (int)traits) { Agent = Agent?.Account ?? default });
            }
        }
    }

    public void RecordStatus(Meeting meeting)
    {
        foreach (var item in _status.Count > 0 ? meeting.Items.Values.ToList() : [])
        {
            item.Edit("ORGANIZER", WithStatus);
            item.Edit("ATTENDEE", line => line.Address == meeting.Organizer?.Address ? line : WithStatus(line));
        }

        ContentLine WithStatus(ContentLine line) => line.IsServed && _status.TryGetValue(line.Address, out var status)
            ? line.WithParameter(Participants.ScheduleStatus, status)
            : line;
    }

    /// <summary>
    /// Adds the user's name as CN (RFC 5545 §3.2.2), unless the client has given a name. SENT-BY (§3.2.18) names the
    /// agent of this message, and not that of an earlier one.
    /// </summary>
    private ItipMessage WithSender(ItipMessage message, string? name)
    {
        if (name is null && Agent is null && message.Sender.Parameter(Participants.SentBy) is null)
        {
            return message;
        }

        var calendar = message.Calendar.Clone();
        foreach (var item in calendar.Children)
        {
            item.Edit("ORGANIZER", Named);
            item.Edit("ATTENDEE", Named);
        }

        return message with { Calendar = calendar, Sender = Named(message.Sender) };

        ContentLine Named(ContentLine line) => line.Address != message.Sender.Address ? line
            : (name is not null && (line.Parameter("CN") is null or "" || line.HasParameter("CN", line.Address))
                ? line.WithParameter("CN", name) : line)
                .WithParameter(Participants.SentBy, Agent is null ? null : $"mailto:{Agent.Address}");
    }

    private static string ForSmtp(string address) =>
        address.Split('@') is [var local, var domain] ? $"{local}@{DomainName.ToAscii(domain)}" : address;

    /// <summary>
    /// Checks an address as RCPT would. Mail within the tenant counts as delivered once it is queued.
    /// </summary>
    private async ValueTask<string> StatusOfAsync(string address, string from, int size)
    {
        if (!InvitationMail.IsMailable(address))
        {
            return UnknownUser;
        }

        var verdict = await routes.FromCalendarAsync(address, from, user, Agent ?? user);
        if (verdict is RecipientVerdict.Unavailable)
        {
            throw new StoreUnavailableException("An attendee's address could not be resolved.");
        }

        if (verdict is not RecipientVerdict.Local local)
        {
            return verdict is RecipientVerdict.Refused ? NotDelivered : UnknownUser;
        }

        return !await routes.MaySendAsync(user) || (Agent is not null && !await routes.MaySendAsync(Agent))
                ? NotDelivered
            : local.Mailboxes.IsEmpty ? Sent
            : await quotas.CheckAsync(local, size, CancellationToken.None) is not RecipientVerdict.Local ? NotDelivered
            : await routes.TenantOfAsync(address, CancellationToken.None) == user.Tenant ? Delivered
            : Sent;
    }
}
