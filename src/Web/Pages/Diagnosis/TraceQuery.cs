using System.Globalization;
using MailCluster.Admin.Diagnosis.MessageTrace;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Pages.Diagnosis;

/// <summary>Reads the search form that both pages of the trace have.</summary>
internal sealed class TraceQuery(Visit visit)
{
    public static readonly (string, string)[] Periods =
        [("1", "Last hour"), ("24", "Last 24 hours"), ("168", "Last 7 days"), ("0", "Any time")];

    private readonly string? _text = visit.Query("q");

    public bool IsOneMessage => IsQueueId || IsMessageId;

    /// <summary>0 means no limit, which is the default for one message.</summary>
    public int Hours => ushort.TryParse(visit.Query("hours"), CultureInfo.InvariantCulture, out var hours) ? hours
        : IsOneMessage ? 0 : 168;

    public DateTimeOffset? Until =>
        DateTimeOffset.TryParse(visit.Query("until"), CultureInfo.InvariantCulture, out var until) ? until : null;

    private bool IsQueueId => _text?.All(char.IsAsciiHexDigit) == true;

    private bool IsMessageId => _text?.Contains('<', StringComparison.Ordinal) == true;

    public TraceRequest ToRequest(DateTimeOffset now) => new(
        IsQueueId ? _text : null, IsOneMessage ? null : _text?.TrimStart('@'), null,
        Hours == 0 ? null : now.AddHours(-Hours), Until, null, visit.Query("event"), IsMessageId ? _text : null,
        AddressIn("from"), AddressIn("to"));

    /// <summary>People paste an address from a mail client, with its name and angle brackets.</summary>
    private string? AddressIn(string field) => visit.Query(field)?.Split('<')[^1].TrimEnd('>');
}
