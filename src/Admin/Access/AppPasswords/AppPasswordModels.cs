using System.ComponentModel;

namespace MailCluster.Frontend.Admin;

public sealed record AppPasswordView(
    string Name,
    DateTimeOffset Created,
    [property: Description("The last use, accurate to the hour, or null if never used")] DateTimeOffset? LastUsed);

public sealed record NewAppPassword(
    [property: Description("Names the device or program: 1 to 64 characters, unique for the user")] string Name);

public sealed record MadeAppPassword(
    string Name, [property: Description("Returned only once; it cannot be read again")] string Password)
{
    [Description("The address and the password as one Bearer token for JMAP. Null if JMAP is off")]
    public string? JmapToken { get; init; }
}
