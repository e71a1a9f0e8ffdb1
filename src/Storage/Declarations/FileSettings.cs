using MailCluster.Actors.Sieve;
using static MailCluster.Storage.Declarations.DeclaredColumn;
using static MailCluster.Storage.Declarations.DeclaredTable;

namespace MailCluster.Storage.Declarations;

/// <summary>Declares as rows the settings that an export has as files, so that a move can compare them.</summary>
internal static class FileSettings
{
    public const string AliasTargets = "alias_target";
    public const string Scripts = "sieve_script";

    public static readonly Feature[] All =
    [
        new("suspension", OwnRow(OwnerKind.User, Authority.Tenant, Flag("suspended").Or(0) with { IsBoolean = true })),
        new(
            "aliases",
            Targets(
                OfDomain(AliasTargets, null),
                Link(
                    "local_part",
                    "(SELECT a.local_part FROM alias a WHERE a.domain = $1 AND a.folded = alias_target.folded)", null))
                with
            {
                Where = "domain = $1 AND NOT EXISTS "
                    + "(SELECT 1 FROM account u WHERE u.domain = $1 AND u.folded = alias_target.folded)",
            }),
        new(
            "forwarding",
            Targets(OfUser(AliasTargets, null)) with
            {
                Where = "(domain, folded) IN (SELECT u.domain, u.folded FROM account u WHERE u.id = $1)",
            }),
        new("filters", Filters(OfUser(Scripts, null), "tenant"), Filters(OfTenant(Scripts), "mailbox")),
    ];

    private static DeclaredTable Targets(DeclaredTable table, params DeclaredColumn[] name) =>
        table.Copied(Authority.Tenant, [.. name, Number("position").Key(), Text("target")])
            with { ListKey = "position", RowsMax = int.MaxValue };

    /// <summary>An owner's scripts are one value, because they include each other and only one is active.</summary>
    private static DeclaredTable Filters(DeclaredTable table, string otherOwner) => table.Copied(
        Authority.Tenant, Generated(otherOwner, static () => 0), Text("name").Key(), Flag("is_active"),
        Time("modified").Usage(), Bytes("content", 0, ScriptRules.TotalBytesMax)) with
    {
        Where = $"{table.Where} AND {otherOwner} = 0", ListKey = "name", RowsMax = ScriptRules.ScriptsMax,
    };
}
