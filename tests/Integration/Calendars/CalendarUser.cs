using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

/// <summary>Reads and writes one user's default calendar over CalDAV. Events are named UID.ics.</summary>
internal sealed partial class CalendarUser(Node node, string address, string password)
{
    private static readonly HttpClient Http = new(new HttpClientHandler
    {
        ServerCertificateCustomValidationCallback = HttpClientHandler.DangerousAcceptAnyServerCertificateValidator,
    });

    public CalendarUser(Node node, int user)
        : this(node, Node.User(user), Node.Password(user))
    {
    }

    public string Address => address;

    /// <summary>Returns a weekly meeting, as a stored object or, with a method, as an iTIP message.</summary>
    public static string Meeting(string uid, string organizer, IEnumerable<string> attendees, string? method = null) =>
        $"BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\n{(method is null ? "" : $"METHOD:{method}\r\n")}"
        + $"BEGIN:VEVENT\r\nUID:{uid}\r\nDTSTAMP:20260101T000000Z\r\nSUMMARY:Café\r\n"
        + "DTSTART;TZID=W. Europe Standard Time:20600105T100000\r\nDURATION:PT1H\r\nRRULE:FREQ=WEEKLY\r\n"
        + $"ORGANIZER:mailto:{organizer}\r\n"
        + string.Concat(attendees.Select(each => $"ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:{each}\r\n"))
        + "END:VEVENT\r\nEND:VCALENDAR\r\n";

    /// <summary>Returns the status and the unfolded body. In the path, "~" stands for the address.</summary>
    public (int Status, string Body) Send(
        string method, string path, string? body = null, params (string Name, string Value)[] headers)
    {
        path = path.Replace("~", address, StringComparison.Ordinal);
        using HttpRequestMessage request = new(new HttpMethod(method), $"https://{node.Endpoint("web")}/dav/{path}");
        request.Headers.Authorization = new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{address}:{password}")));
        request.Content = body is null
            ? null
            : new StringContent(body, Encoding.UTF8, body[0] == '<' ? "application/xml" : "text/calendar");
        foreach ((string name, string value) in headers)
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        using HttpResponseMessage response = Http.Send(request, TestContext.Current.CancellationToken);
        using StreamReader reader = new(response.Content.ReadAsStream(TestContext.Current.CancellationToken));
        return ((int)response.StatusCode, reader.ReadToEnd().Replace("\r\n ", "", StringComparison.Ordinal));
    }

    public void Put(string uid, string data)
    {
        (int status, string body) = Send("PUT", $"calendars/~/default/{uid}.ics", data);
        Assert.True(status is 201 or 204, $"{status} {body}");
    }

    public void Delete(string uid) => Assert.Equal(204, Send("DELETE", $"calendars/~/default/{uid}.ics").Status);

    /// <summary>Returns an empty string if the calendar has no such event.</summary>
    public string Get(string uid) =>
        Send("GET", $"calendars/~/default/{uid}.ics") is ((int)HttpStatusCode.OK, var body) ? body : "";

    /// <summary>Waits until a line of the event contains all these texts, and returns the event.</summary>
    public string WaitFor(string uid, params string[] texts)
    {
        string data = "";
        Until.True(
            () => (data = Get(uid)).Split("\r\n")
                .Any(line => texts.All(text => line.Contains(text, StringComparison.Ordinal))),
            $"{string.Join(' ', texts)} in the calendar of {address}",
            state: () => $"{data}\n{node.Admin("trace")}\n{node.LogForFailure()}");
        return data;
    }

    /// <summary>Waits for an invitation and answers it.</summary>
    public void Answer(string uid, string answer) => Put(uid, WaitFor(uid, "ATTENDEE", address).Replace(
        $"NEEDS-ACTION:mailto:{address}", $"{answer}:mailto:{address}", StringComparison.Ordinal));

    /// <summary>Returns the XML of the user's CALDAV:calendar-user-address-set.</summary>
    public string Addresses() => Send(
        "PROPFIND", "principals/~/",
        """
        <propfind xmlns="DAV:"><prop><calendar-user-address-set xmlns="urn:ietf:params:xml:ns:caldav"/></prop>
        </propfind>
        """,
        ("Depth", "0")).Body;

    public int InboxItems() => ItemName().Count(Send("PROPFIND", "calendars/~/inbox/", null, ("Depth", "1")).Body);

    public List<StoredMessage> Mail(int count)
    {
        Until.True(() => Maildrop.Count(node.Pop3, address, password) >= count, $"{count} messages for {address}");
        return Maildrop.Read(node.Pop3, address, password);
    }

    [GeneratedRegex(@"inbox/\w+\.ics")]
    private static partial Regex ItemName();
}
