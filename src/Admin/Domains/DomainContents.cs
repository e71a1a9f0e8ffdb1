using System.Globalization;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains;

/// <summary>What would be deleted together with a domain.</summary>
/// <param name="Users">Addresses, without the postmaster that every domain has.</param>
/// <param name="Keys">DKIM selectors.</param>
internal sealed record DomainContents(
    IReadOnlyList<string> Users, IReadOnlyList<string> Aliases, IReadOnlyList<string> Keys, long PostmasterMessages)
{
    public bool IsEmpty => Users.Count == 0 && Aliases.Count == 0 && Keys.Count == 0 && PostmasterMessages == 0;

    public static bool IsPostmaster(string address) =>
        address.StartsWith("postmaster@", StringComparison.OrdinalIgnoreCase);

    /// <summary>For example "users (ann@example.test), DKIM keys (rsa20260101-000000)".</summary>
    public string Describe()
    {
        string?[] parts =
        [
            Part("users", Users), Part("aliases", Aliases), Part("DKIM keys", Keys),
            PostmasterMessages == 0 ? null : string.Create(
                CultureInfo.InvariantCulture,
                $"mail for the postmaster ({PostmasterMessages:N0} message{(PostmasterMessages == 1 ? "" : "s")})"),
        ];
        return string.Join(", ", parts.OfType<string>());
    }

    private static string? Part(string kind, IReadOnlyList<string> names) =>
        names.Count == 0 ? null : $"{kind} ({NameList.Write(names)})";
}
