using System.ComponentModel;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

public sealed record UsageView(
    [property: Description("A tenant, a domain or a user's address")] string Name,
    long Users,
    long Messages,
    [property: Description("The size of all stored messages")] long Octets,
    [property: Description("Messages received in the month")] long Received,
    long ReceivedOctets,
    [property: Description("Messages that clients retrieved in the month")] long Fetched,
    long FetchedOctets)
{
    [Description("A tenant's users on the last recorded day of a past month; omitted if there is none")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? RecordedUsers { get; init; }

    [Description("Its messages on that day")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? RecordedMessages { get; init; }

    [Description("Its storage on that day")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? RecordedOctets { get; init; }
}
