using System.Globalization;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars.Scheduling;

/// <summary>Reads the ORGANIZER and ATTENDEE properties, and the properties that order scheduling messages.</summary>
internal static class Participants
{
    public const string NeedsAction = "NEEDS-ACTION";
    public const string ScheduleStatus = "SCHEDULE-STATUS";
    public const string ForceSend = "SCHEDULE-FORCE-SEND";
    public const string SentBy = "SENT-BY";

    /// <summary>
    /// Our parameter for the DTSTAMP of the last message that was applied from this participant (RFC 5546 §2.1.5).
    /// The DTSTAMP of the stored component cannot serve, because the owner's client sets it.
    /// </summary>
    public const string Received = "X-RECEIVED-DTSTAMP";

    /// <summary>
    /// The DTSTAMP of an attendee's last reply for this very instance. <see cref="Received"/> may have come from a
    /// reply for the series, which has another RECURRENCE-ID and so does not outdate it (RFC 5546 §2.1.5).
    /// </summary>
    public const string ReceivedForInstance = "X-RECEIVED-INSTANCE-DTSTAMP";

    /// <summary>The DTSTAMP of an invitation that the attendee's client has stored, and the server has not.</summary>
    public const string Entered = "X-ENTERED-DTSTAMP";

    /// <summary>The DTSTAMP of the last message that the owner of this copy has sent. It is on ORGANIZER.</summary>
    public const string Sent = "X-SENT-DTSTAMP";

    private const string Principals = "/principals/";

    extension(ContentLine line)
    {
        /// <summary>The mail address in lower case, or the whole value if it names none.</summary>
        public string Address => line.MailAddress.ToLowerInvariant();

        /// <summary>The mail address as it is written. Apple's clients name the user by the principal URL.</summary>
        public string MailAddress => line.Value.Trim() switch
        {
            var uri when uri.StartsWith("mailto:", StringComparison.OrdinalIgnoreCase) =>
                Uri.UnescapeDataString(uri["mailto:".Length..]),
            _ when line.Parameter("EMAIL") is { Length: > 0 } email => email,
            var uri when uri.Split(Principals) is [_, var name] => Uri.UnescapeDataString(name.TrimEnd('/')),
            var uri => uri,
        };

        public string Answer => line.Parameter("PARTSTAT")?.ToUpperInvariant() ?? NeedsAction;

        /// <summary>Whether the server sends the messages to this participant (RFC 6638 §7.1).</summary>
        public bool IsServed =>
            line.Parameter("SCHEDULE-AGENT") is null || line.HasParameter("SCHEDULE-AGENT", "SERVER");

        public DateTime? ReceivedStamp => CalendarTime.Parse(line.Parameter(Received))?.Local;

        /// <summary>When the organizer sent this version, however it has reached the calendar.</summary>
        public DateTime? VersionStamp => line.ReceivedStamp ?? CalendarTime.Parse(line.Parameter(Entered))?.Local;

        public DateTime? InstanceStamp => CalendarTime.Parse(line.Parameter(ReceivedForInstance))?.Local;

        public ContentLine WithAnswer(string answer) =>
            line.Answer == answer ? line : line.WithParameter("PARTSTAT", answer);

        /// <summary>Removes the parameters that must not occur in a message (RFC 6638 §7).</summary>
        public ContentLine WithoutServerParameters() => line.WithParameter("SCHEDULE-AGENT", null)
            .WithParameter(ScheduleStatus, null).WithParameter(ForceSend, null).WithParameter(Received, null)
            .WithParameter(ReceivedForInstance, null).WithParameter(Entered, null).WithParameter(Sent, null)
            .WithParameter(OwnChanges.Dates, null).WithParameter(OwnChanges.Properties, null);
    }

    extension(Component item)
    {
        public int Sequence =>
            int.TryParse(item.Text("SEQUENCE"), NumberStyles.Integer, CultureInfo.InvariantCulture, out var number)
                ? Math.Clamp(number, 0, int.MaxValue - 1)
                : 0;

        public DateTime? Stamp => CalendarTime.From(item.Line("DTSTAMP"))?.Local;

        public bool IsCancelled => item.Has("STATUS", "CANCELLED");

        public ContentLine? Attendee(string address) =>
            item.All("ATTENDEE").FirstOrDefault(line => line.Address == address);

        public ContentLine? Attendee(IReadOnlySet<string> addresses) =>
            item.All("ATTENDEE").FirstOrDefault(line => addresses.Contains(line.Address));

        public Dictionary<string, ContentLine> AttendeesByAddress() =>
            item.All("ATTENDEE").DistinctBy(line => line.Address).ToDictionary(line => line.Address);

        public void SetSequence(int sequence)
        {
            if (item.Sequence != sequence)
            {
                item.Set("SEQUENCE", sequence.ToString(CultureInfo.InvariantCulture));
            }
        }
    }
}
