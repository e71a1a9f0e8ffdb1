using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>The order and the filter of a list of users. Its SQL calls the account x.</summary>
/// <param name="Sort">A key of <see cref="Sorts"/>.</param>
/// <param name="State">A key of <see cref="States"/>, or null for all users.</param>
/// <param name="Offset">The rows of earlier pages. The default order uses the last address instead.</param>
internal sealed record UserSelection(
    string Sort = "address", bool IsDescending = false, string? State = null, long Offset = 0)
{
    public const string Octets =
        "(SELECT CAST(coalesce(sum(f.octets), 0) AS bigint) FROM folder f WHERE f.mailbox = x.id) "
        + "+ coalesce((SELECT collection_octets FROM mailbox WHERE id = x.id), 0)";

    public const string LastLogin = "(SELECT l.at FROM last_login l WHERE l.account = x.id)";

    public const string InvitationExpiry =
        "(SELECT i.expires FROM invitation i WHERE i.owner = x.id AND i.tenant = x.tenant "
        + "AND i.version = x.credential_version)";

    public const string HasNoPassword = $"({PasswordStore.HasNoPassword} AND x.directory_key IS NULL)";

    public static readonly string IsSuspended = AccountStateSql.IsSuspendedAlone("x");

    public static IReadOnlyDictionary<string, string> Sorts { get; } = new Dictionary<string, string>
    {
        ["address"] = "d.folded",
        ["name"] = "coalesce(x.folded_name, x.folded)",
        ["last-login"] = $"coalesce({LastLogin}, 0)",
        ["storage"] = Octets,
    };

    public static IReadOnlyDictionary<string, string> States { get; } = new Dictionary<string, string>
    {
        ["active"] = $"NOT {IsSuspended}",
        ["suspended"] = IsSuspended,
        ["invited"] = $"{InvitationExpiry} IS NOT NULL",
        ["shared"] = "x.is_shared <> 0",
        ["no-password"] = $"{HasNoPassword} AND x.is_shared = 0",
        ["no-login"] = $"{LastLogin} IS NULL",
        ["second-factor"] = "x.has_second_factor <> 0",
        ["no-second-factor"] = "x.has_second_factor = 0",
    };

    /// <summary>True for the order of the index, in which a page is read without looking at other users.</summary>
    public bool HasDefaultOrder => this is { Sort: "address", IsDescending: false };
}
