using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Scheduling;

/// <summary>Decides whom a property of a meeting concerns, and what it means however a client writes it.</summary>
internal static class MeetingProperties
{
    /// <summary>Clients keep their user's settings and their own state under these prefixes.</summary>
    private static readonly string[] _personalPrefixes =
    [
        "X-MOZ-", "X-APPLE-", "X-CALENDARSERVER-", "X-EVOLUTION-", "X-KDE-", "X-BUSYMAC-", "X-DAVX5-", "X-EM-",
        "X-NC-", "X-OC-", "X-NEXTCLOUD-", "X-SOGO-", "X-RADICALE-", "X-LIC-",
    ];

    /// <summary>Whether a property belongs to the owner of a copy. It is never sent.</summary>
    public static bool IsPersonal(string name) => name switch
    {
        "CATEGORIES" or "COLOR" or "TRANSP" or "ACKNOWLEDGED" or "X-MICROSOFT-CDO-BUSYSTATUS" or "X-OUTLOOK-COLOR" =>
            true,
        "X-APPLE-STRUCTURED-LOCATION" or "X-APPLE-DROPBOX" => false,
        _ => Array.Exists(_personalPrefixes, prefix => name.StartsWith(prefix, StringComparison.Ordinal)),
    };

    /// <summary>Whether a personal property outlasts an update. A few describe only the replaced version.</summary>
    public static bool IsKept(string name) => IsPersonal(name) && name is not
        ("X-MOZ-RECEIVED-SEQUENCE" or "X-MOZ-RECEIVED-DTSTAMP" or "X-APPLE-NEEDS-REPLY" or "X-LIC-ERROR");

    /// <summary>Whether a property says when a meeting takes place. Those are compared by their instances.</summary>
    public static bool IsTime(string name) => name is "DTSTART" or "DTEND" or "DUE" or "DURATION" or "RRULE" or "RDATE"
        or "EXRULE" or "EXDATE" or "RECURRENCE-ID";

    /// <summary>
    /// Returns a text that is equal for lines that mean the same to an attendee. It is null for a line that means
    /// nothing to them: a personal property, a default value, or a client's record of its own work.
    /// </summary>
    public static string? Meaning(ContentLine line)
    {
        var name = line.Name;
        if (IsPersonal(name) || IsBookkeeping(name))
        {
            return null;
        }

        var value = name switch
        {
            "ORGANIZER" or "ATTENDEE" => line.Address,
            "CLASS" or "STATUS" => line.Value.Trim().ToUpperInvariant(),
            "PRIORITY" or "PERCENT-COMPLETE" => line.Value.Trim().TrimStart('+', '0'),
            "GEO" => string.Join(';', line.Value.Split(';', StringSplitOptions.TrimEntries)
                .Select(part => part.Contains('.', StringComparison.Ordinal) ? part.TrimEnd('0').TrimEnd('.') : part)),
            _ => line.Text.Trim(),
        };
        if ((name, value) is (_, "") or ("CLASS", "PUBLIC") or ("STATUS", "CONFIRMED" or "NEEDS-ACTION"))
        {
            return null;
        }

        var parameters = line.Parameters.Where(each => Matters(name, each))
            .Select(each => $";{each.Name}={each.Value.ToUpperInvariant()}").Order(StringComparer.Ordinal);
        return $"{name}{string.Concat(parameters)}:{value}";
    }

    /// <summary>Returns the meaning of all lines of a name.</summary>
    public static string Meaning(IEnumerable<ContentLine> lines) =>
        string.Join('\n', lines.Select(Meaning).OfType<string>().Distinct().Order(StringComparer.Ordinal));

    public static bool AreSame(string name, Component item, Component other) =>
        Meaning(item.All(name)) == Meaning(other.All(name));

    /// <summary>Outlook derives its own properties from the standard ones.</summary>
    private static bool IsBookkeeping(string name) =>
        name is "DTSTAMP" or "CREATED" or "LAST-MODIFIED" or "SEQUENCE" or "REQUEST-STATUS"
        || name.StartsWith("X-MICROSOFT-CDO-", StringComparison.Ordinal)
        || name.StartsWith("X-MS-OLK-", StringComparison.Ordinal);

    /// <summary>
    /// Answers are not part of the meaning. Clients fill in names and languages by themselves, and Thunderbird repeats
    /// the description in ALTREP. The default values are those of RFC 5545 §3.2.
    /// </summary>
    private static bool Matters(string property, ContentParameter parameter) => parameter.Name switch
    {
        "ROLE" => property == "ATTENDEE" && !Is(parameter, "REQ-PARTICIPANT"),
        "CUTYPE" => property == "ATTENDEE" && !Is(parameter, "INDIVIDUAL"),
        "RELTYPE" => !Is(parameter, "PARENT"),
        "DELEGATED-TO" or "DELEGATED-FROM" or "MEMBER" or "LABEL" or "FEATURE" or "FILENAME" => true,
        _ => false,
    };

    private static bool Is(ContentParameter parameter, string value) =>
        parameter.Value.Equals(value, StringComparison.OrdinalIgnoreCase);
}
