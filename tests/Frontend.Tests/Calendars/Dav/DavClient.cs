using System.Text;
using System.Xml.Linq;
using Xunit;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

/// <summary>Sends one user's requests on one connection.</summary>
internal sealed class DavClient(Uri server, string address, string source) : IDisposable
{
    public const string FirstPassword = "correct hörse: battery";

    private const string Spaces =
        " xmlns='DAV:' xmlns:C='urn:ietf:params:xml:ns:caldav' xmlns:A='urn:ietf:params:xml:ns:carddav' "
        + "xmlns:S='http://calendarserver.org/ns/' xmlns:X='urn:example'";

    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });

    public string Address => address;

    public string? Password { get; set; } = FirstPassword;

    public string Scheme { get; set; } = "https";

    public string Principal => $"/dav/principals/{address}/";

    public string Home => $"/dav/calendars/{address}/";

    public string Calendar => $"{Home}default/";

    public string Book => $"/dav/addressbooks/{address}/default/";

    public static string Event(string uid, string lines = "DTSTART:20300107T100000Z", string kind = "VEVENT") =>
        ($"BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//Test//EN\nBEGIN:{kind}\nUID:{uid}\nDTSTAMP:20300101T000000Z\n"
            + $"{lines}\nEND:{kind}\nEND:VCALENDAR\n").ReplaceLineEndings("\r\n");

    public static string Card(string uid, string lines = "FN:A Person") =>
        $"BEGIN:VCARD\nVERSION:3.0\nUID:{uid}\n{lines}\nEND:VCARD\n".ReplaceLineEndings("\r\n");

    /// <param name="headers">Each is "Name: value".</param>
    public Task<DavAnswer> SendAsync(string method, string path, string body = "", params string[] headers) =>
        SendAsync(method, path, Encoding.UTF8.GetBytes(body), headers);

    public async Task<DavAnswer> SendAsync(string method, string path, byte[] body, params string[] headers)
    {
        using var request = new HttpRequestMessage(new(method), new Uri(server, path));
        request.Content = new ByteArrayContent(body);
        foreach (var header in headers.Append($"X-Forwarded-Proto: {Scheme}").Append($"X-Forwarded-For: {source}"))
        {
            var parts = header.Split(": ", 2);
            Assert.True(request.Headers.TryAddWithoutValidation(parts[0], parts[1])
                || request.Content.Headers.TryAddWithoutValidation(parts[0], parts[1]));
        }

        request.Headers.Authorization = Password is null ? null
            : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{address}:{Password}")));
        using var response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        return new(
            (int)response.StatusCode, await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken),
            response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated).ToDictionary(
                static header => header.Key, static header => header.Value.ToString(),
                StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>Sends an element with the usual namespaces declared.</summary>
    public Task<DavAnswer> XmlAsync(string method, string path, string root, string content, string depth = "0") =>
        SendAsync(
            method, path, $"<{root}{Spaces}>{content}</{root.Split(' ')[0]}>", $"Depth: {depth}",
            "Content-Type: application/xml");

    public Task<DavAnswer> FindAsync(string path, string properties, string depth = "0") =>
        XmlAsync("PROPFIND", path, "propfind", $"<prop>{properties}</prop>", depth);

    public Task<DavAnswer> SetAsync(string path, string properties) =>
        XmlAsync("PROPPATCH", path, "propertyupdate", $"<set><prop>{properties}</prop></set>");

    public Task<DavAnswer> ReportAsync(string path, string report, string content, string depth = "1") =>
        XmlAsync("REPORT", path, report, content, depth);

    /// <summary>Stores an item that must be accepted.</summary>
    public async Task<DavAnswer> PutAsync(string path, string data, params string[] headers)
    {
        var answer = await SendAsync("PUT", path, data, headers);
        Assert.True(answer.Status is 201 or 204, answer.Text);
        return answer;
    }

    public void Dispose() => _http.Dispose();
}

internal sealed record DavAnswer(int Status, string Text, Dictionary<string, string> Headers)
{
    /// <summary>The status, and the name of the precondition if there is one.</summary>
    public string Outcome => Text.StartsWith('<') && XElement.Parse(Text) is { Name.LocalName: "error" } error
        ? $"{Status} {error.Elements().First().Name.LocalName}" : $"{Status}";

    /// <summary>The last segment of each response's href, followed by the status if it has one of its own.</summary>
    public string Members => string.Join(' ', All("response").Select(static response =>
        response.Elements().First().Value.TrimEnd('/').Split('/')[^1]
        + response.Element("{DAV:}status")?.Value[8..12].Replace(' ', ':')).Order(StringComparer.Ordinal));

    public string this[string name] => All(name).First().Value;

    public IEnumerable<XElement> All(string name)
    {
        Assert.True(Text.StartsWith('<'), $"{Status} {Text}");
        return XElement.Parse(Text, LoadOptions.PreserveWhitespace).Descendants()
            .Where(element => element.Name.LocalName == name);
    }

    public string StatusOf(string property) =>
        All(property).First().Parent!.Parent!.Element("{DAV:}status")!.Value[9..12];

    public string NamesIn(string name) =>
        string.Join(' ', All(name).Elements().Select(static child => child.Name.LocalName));
}
