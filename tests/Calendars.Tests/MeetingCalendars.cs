using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Scheduling;
using MailCluster.Calendars.Scheduling;
using MailCluster.Shared;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

/// <summary>Passes iTIP messages, as mail, between the calendars of an organizer and two attendees.</summary>
public abstract class MeetingCalendars
{
    internal const string Host = "host@example.com", First = "first@example.net", Second = "second@example.org";
    internal const string Organizer = $"ORGANIZER:mailto:{Host}";
    internal const string Both = $"{Organizer}|ATTENDEE:MAILTO:First@Example.net|ATTENDEE:mailto:{Second}";
    internal const string Weekly = "DTSTART;TZID=Customized Time Zone:20260105T100000|DURATION:PT1H|RRULE:FREQ=WEEKLY";

    private readonly Dictionary<string, ImmutableArray<Collection>> _collections = [];

    protected MeetingCalendars() => Assert.Equal(
        ["REQUEST first Applied", "REQUEST second Applied"],
        Send(Save(Host, Parse(CustomZone, Event($"{Weekly}|SUMMARY:Plan|{Both}|BEGIN:VALARM|END:VALARM")))));

    internal static DateTime SecondWeek { get; } = Time("20260112T09");

    internal Dictionary<string, byte[]> Stored { get; } = [];

    internal DateTime Now { get; set; } = Time("20260101");

    /// <summary>The time that passes before each change.</summary>
    internal TimeSpan Step { get; set; } = TimeSpan.FromMinutes(1);

    internal static HashSet<string> Only(string address) => [address];

    internal Meeting Of(string user) => new(Parse(Stored[user]));

    internal string Answers(string user, DateTime id = default) =>
        string.Join(' ', Of(user).Items[id].All("ATTENDEE").Select(line => line.Answer));

    internal List<ItipMessage> Answer(string user, string answer) => Edit(user, meeting =>
        meeting.Master!.Edit("ATTENDEE", line => line.Address == user ? line.WithAnswer(answer) : line));

    internal List<ItipMessage> Edit(string user, Action<Meeting> edit)
    {
        var meeting = Of(user);
        edit(meeting);
        return Save(user, Parse(meeting.Calendar.Root.ToBytes()));
    }

    internal List<ItipMessage> Save(string user, CalendarObject? calendar, bool keepsAnswers = false)
    {
        var (before, after) =
            (Stored.ContainsKey(user) ? Of(user) : null, calendar is null ? null : new Meeting(calendar));
        var deleted = before is null ? Notes(user).DeletionOf(after!) : null;
        var attendee = new AttendeeChange(Only(user), Now += Step) { Deleted = deleted };
        var messages = user == Host
            ? new OrganizerChange(before, after, Only(user), Now) { Deleted = deleted }.Apply(keepsAnswers)
            : (after is null ? attendee.Delete(before!) : attendee.Apply(before, after, false)) is { } reply
                ? [reply] : [];
        Stored.Remove(user);
        Write(user, after is null ? Notes(user).AddDeletion(before!, messages) : []);
        if (calendar is not null)
        {
            Stored[user] = calendar.Root.ToBytes();
        }

        return messages;
    }

    internal List<string> Send(List<ItipMessage> messages) =>
    [
        .. from message in messages
           from to in message.Recipients
           let mail = InvitationMail.Read(InvitationMail.Write(message, message.Sender.Address, [to], false, default))
           select $"{message.Method} {to.Split('@')[0]} {Receive(to, mail.From!, mail.Calendar!)}",
    ];

    internal SchedulingResult Receive(string user, string from, string method, string lines) =>
        Receive(user, from, Calendar($"METHOD:{method}", CustomZone, Event($"DTSTAMP:20270101T000000Z|{lines}")));

    internal SchedulingResult Receive(string user, string from, byte[] data)
    {
        var message = new Meeting(Parse(data, isMessage: true));
        var outcome = new IncomingChange(message, Stored.ContainsKey(user) ? Of(user) : null, Only(from), Only(user))
        {
            Cancelled = Notes(user).CancellationsOf(message),
            Deleted = Notes(user).DeletionOf(message),
        }.Apply(message.Calendar.Root.Text("METHOD")!, message.Addresses.Contains(user));
        Write(user, Notes(user).Add(message, outcome.Cancellations));
        if (outcome.Changed is { } changed)
        {
            Stored[user] = changed.Calendar.Root.ToBytes();
        }

        return outcome.Result;
    }

    internal MeetingNotes Notes(string user) => new(CollectionsOf(user), new(Now, TimeSpan.Zero));

    internal ImmutableArray<Collection> CollectionsOf(string user) =>
        _collections.GetValueOrDefault(user, Collection.Defaults(new MailboxId(1)));

    internal void Write(string user, CollectionWrite[] writes)
    {
        var plan = new CollectionPlan(new(CollectionsOf(user), []), new(Now, TimeSpan.Zero));
        Assert.True(plan.Apply([.. writes]).IsDone);
        var changed = plan.ToOperation().Rows.Changed;
        _collections[user] = [.. changed.UnionBy(CollectionsOf(user), each => each.Id).OrderBy(each => each.Id)];
    }
}
