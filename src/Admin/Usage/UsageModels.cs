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
    [Description("True if users, messages and octets are 0 because they were not recorded in that past month")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SizesUnknown { get; init; }
}
