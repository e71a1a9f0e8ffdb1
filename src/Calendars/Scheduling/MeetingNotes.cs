using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars.Scheduling;

/// <summary>The position of a message in the order of RFC 5546 §2.1.5.</summary>
internal sealed record SentMessage(int Sequence, DateTime Stamp);

/// <summary>One component of a CANCEL.</summary>
/// <param name="Id">The instance, or <see cref="Meeting.MasterId"/>.</param>
/// <param name="Written">The RECURRENCE-ID as it was written, if the message has no master.</param>
/// <param name="IsRange">Whether all later instances are cancelled too.</param>
internal sealed record Cancellation(DateTime Id, CalendarTime? Written, int Sequence, DateTime? Stamp, bool IsRange);

/// <summary>
/// Remembers what is needed to order messages about meetings that are in no calendar: the last message that was sent
/// for a deleted meeting, and the cancellations that were received. The notes are properties of the scheduling inbox
/// that clients cannot see. At a limit, the oldest notes are dropped.
/// </summary>
internal sealed class MeetingNotes(ImmutableArray<Collection> collections, DateTimeOffset now)
{
    public const int MaxNotesOfKind = 200;

    private const int MaxNotesPerMessage = 20;
    private const int MaxAgeSeconds = 30 * 86400;
    private const string Deleted = "deleted:", Cancelled = "cancelled:", None = "-";

    // Each value is the Unix time at which it was written, and further fields, separated by spaces.
    private readonly ImmutableDictionary<string, string> _stored =
        collections.First(each => each.Id == Collection.InboxId).Properties;

    public SentMessage? DeletionOf(Meeting meeting) =>
        _stored.GetValueOrDefault(KeyOf(Deleted, meeting))?.Split(' ') is [_, var sequence, var stamp]
            ? new((int)Number(sequence), TimeOf(stamp))
            : null;

    public List<Cancellation> CancellationsOf(Meeting meeting)
    {
        var (prefix, found) = (KeyOf(Cancelled, meeting), new List<Cancellation>());
        foreach (var (key, value) in _stored.Where(note => note.Key.StartsWith(prefix, StringComparison.Ordinal)))
        {
            if (value.Split(' ') is [_, var sequence, var stamp, var written, var zone, var range])
            {
                found.Add(new(
                    TimeOf(key[prefix.Length..]), CalendarTime.Parse(written, zone == None ? null : zone),
                    (int)Number(sequence), stamp == None ? null : TimeOf(stamp), range != None));
            }
        }

        return [.. found.OrderBy(each => each.Stamp)];
    }

    /// <summary>Returns the write that notes the last of the messages that a deletion sends, if it sends any.</summary>
    public CollectionWrite[] AddDeletion(Meeting meeting, List<ItipMessage> messages) => messages.Count == 0
        ? []
        : Write(Deleted, [(KeyOf(Deleted, meeting), string.Join(
            ' ', Text(messages.Max(each => each.Sequence)), Text(messages.Max(each => each.Stamp))))]);

    /// <summary>Returns the write that notes those cancellations which are not older than the known ones.</summary>
    public CollectionWrite[] Add(Meeting message, IReadOnlyList<Cancellation> cancellations)
    {
        var known = CancellationsOf(message);

        // Only whether the time has a zone matters later. The id has the instant.
        return Write(Cancelled, [.. cancellations.Take(MaxNotesPerMessage)
            .Where(each => !known.Exists(other => other.Id == each.Id && other.Stamp > each.Stamp))
            .Select(each => (KeyOf(Cancelled, message) + Text(each.Id), string.Join(
                ' ', Text(each.Sequence), each.Stamp is { } stamp ? Text(stamp) : None,
                each.Written?.ToString() ?? None, each.Written?.ZoneId is null ? None : "z",
                each.IsRange ? "r" : None)))]);
    }

    /// <summary>The organizer is part of the key, so nobody can cancel the meetings of another in advance.</summary>
    private static string KeyOf(string kind, Meeting meeting) => kind + Convert.ToBase64String(
        SHA256.HashData(Encoding.UTF8.GetBytes($"{meeting.Organizer?.Address}\n{meeting.Calendar.Uid}")), 0, 12);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Text(DateTime time) => Text(time.Ticks / TimeSpan.TicksPerSecond);

    private static long Number(string text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static DateTime TimeOf(string text) =>
        new(Number(text) * TimeSpan.TicksPerSecond, DateTimeKind.Unspecified);

    private CollectionWrite[] Write(string kind, List<(string Key, string Value)> notes)
    {
        if (notes.Count == 0)
        {
            return [];
        }

        var seconds = now.ToUnixTimeSeconds();
        var changes = _stored.Where(note => note.Key.StartsWith(kind, StringComparison.Ordinal))
            .Select(note => (note.Key, Age: seconds - Number(note.Value.Split(' ')[0]))).OrderBy(note => note.Age)
            .Where((note, index) => index >= MaxNotesOfKind - notes.Count || note.Age > MaxAgeSeconds)
            .ToDictionary(note => note.Key, string? (_) => null);
        notes.ForEach(note => changes[note.Key] = $"{Text(seconds)} {note.Value}");

        // A client may have filled the inbox's properties. That must not fail the change that the note belongs to.
        var length = _stored.RemoveRange(changes.Keys).Sum(note => note.Key.Length + note.Value.Length)
            + changes.Sum(note => note.Value is null ? 0 : note.Key.Length + note.Value.Length);
        return length > CollectionLimits.PropertiesLengthMax * 3 / 4
            ? []
            : [new CollectionWrite.SetProperties(Collection.InboxId, changes.ToImmutableDictionary())];
    }
}
