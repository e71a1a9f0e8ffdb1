using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Quotas;

internal sealed record ShortenedRetention(
    [property: Description("A domain or a mailbox")] string Name,
    [property: Description("The retention time in force, or null if mail is kept forever")] long? Days,
    [property: Description("The host's retention time, which replaces it")] long? HostDays);

internal sealed record EnforcementView(
    IReadOnlyList<ShortenedRetention> Shortened,
    [property: Description("The value of \"confirm\" that applies exactly these changes")] string Confirmation)
{
    private const int ConfirmationBytes = 6;

    public static EnforcementView Of(OwnRetentions own)
    {
        ShortenedRetention[] shortened =
        [
            .. from row in own.Longer
            select new ShortenedRetention(row.Name, row.Time.InForce.Limit.Value, row.Enforced.Limit.Value),
        ];
        var text = string.Join('\n', shortened.Select(static one => one.ToString()));
        var digest = SHA256.HashData(Encoding.UTF8.GetBytes(text));
        return new(shortened, Convert.ToHexStringLower(digest, 0, ConfirmationBytes));
    }
}
