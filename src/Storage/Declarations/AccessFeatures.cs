using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Accounts.References;
using static MailCluster.Storage.Declarations.DeclaredColumn;
using static MailCluster.Storage.Declarations.DeclaredTable;

namespace MailCluster.Storage.Declarations;

/// <summary>Declares credentials, administrators and logins.</summary>
internal static class AccessFeatures
{
    private const string OfAdministrators = "owner IN (SELECT -a.id FROM administrator a WHERE a.tenant = $1)";

    public static readonly Feature[] All =
    [
        new(
            "passwords and app passwords",
            OwnRow(
                OwnerKind.User, Authority.Trusted,
                [
                    .. ScramKeys().Select(static column => column.OrNull()),
                    Sealable(CredentialColumn.ImportedHash, 0, 4096).OrNull(),
                    Sealable(CredentialColumn.AppPasswords, 0, 1 << 20).OrNull()
                        with { IsRight = true, WithoutUsage = SavedAppPasswords.WithoutUse },
                    Number("credential_version", 0, 1 << 30).Secret().Or(1) with { IsCounter = true },
                    .. NotCopied("replaced_hash", "without it, a repeated request sets the same password once more"),
                    .. NotCopied("imported_login", "it describes an import into this server"),
                ]) with { IsIndivisible = true })
        {
            Conversion = Conversions.Passwords,
        },
        new(
            "identity",
            OwnRow(OwnerKind.Tenant, Authority.Host, PermanentId()),
            OwnRow(OwnerKind.User, Authority.Tenant, PermanentId(), Time("void_before").OrNull()),
            OwnRow(OwnerKind.User, Authority.Tenant, NotCopied("added_at", "it describes the account on this server")))
        {
            Conversion = Conversions.OfMailbox,
        },

        // The names are common to all tenants, so only the host can give them.
        new(
            "login name",
            OfUser("login_name", "name", owner: "account").Copied(
                Authority.Trusted, Text("name", LoginNameText.LengthMax).Key())
                with { RowsMax = LoginNameText.PerUserMax, FindObstacle = LoginNameStore.FindObstacleAsync })
        {
            Conversion = Conversion.Unaffected("a name gives no access without the credentials"),
            References = [DomainReferences.DefaultForLogins],
        },
        new(
            "former users",
            OfTenant("former_user").Copied(
                Authority.Tenant, Number("person", 1, long.MaxValue).Key(), Text("address"),
                Text("provider_subject").OrNull(), Text("external_id").OrNull(), Text("directory_key", 4096).OrNull(),
                Time("void_before").OrNull(), Number("removed", 0, 1L << 42).Usage(), Flag("was_deactivated").Or(0))
                with { RowsMax = 100_000 }),
        new(
            "administrators",
            OfTenant("administrator").Copied(
                Authority.Trusted,
                [
                    Generated("id", AdministratorStore.NewId), Text("folded").Key(), Text("name"), TenantRole(),
                    .. ScramKeys(), Time("created"), Text("provider_subject").OrNull(),
                    PermanentId(), Number("person", -long.MaxValue, long.MaxValue).OrNull(),
                ]) with
            {
                RowsMax = AdministratorStore.PerTenantMax,
                LoginRows = [("second_factor", "owner"), ("invitation", "owner"), ("recovery_address", "owner")],
            })
        {
            Conversion = Conversions.Administrators,
            References = [UserReferences.Administrators],
        },
        new(
            "API tokens",
            OfTenant("api_token").Copied(
                Authority.Trusted, Text("folded").Key(), Text("name"), Bytes("digest", 32, 32).Secret(), TenantRole(),
                Flag("can_write"), Flag("is_for_scim").Or(0), Time("created"), Text("created_by"),
                Time("expires").OrNull(), Text("maker").OrNull(),
                Time("last_used").OrNull().Usage()) with { RowsMax = TokenStore.PerTenantMax }),
        new(
            "second factors",
            OfUser("second_factor", "id", owner: "owner").Copied(Authority.Trusted, SecondFactor()) with
            {
                IsIndivisible = true,
                FindObstacle = static (_, row) => new(WhyFactorCannotMove(row)),
                AfterCopy = "UPDATE account SET has_second_factor = 1, credential_version = credential_version + 1 "
                    + "WHERE id = $1 AND EXISTS (SELECT 1 FROM second_factor WHERE owner = $1 AND kind <> 3)",
                AfterRemoval = "UPDATE account SET has_second_factor = 0, credential_version = credential_version + 1 "
                    + "WHERE id = $1 AND NOT EXISTS (SELECT 1 FROM second_factor WHERE owner = $1 AND kind <> 3)",
            },
            OwnRow(OwnerKind.User, Authority.Tenant, NotCopied("has_second_factor", "it follows the factors")),
            new DeclaredTable("second_factor", OwnerKind.Tenant, "owner", null).Copied(
                Authority.Trusted, [Administrator("second_factor"), .. SecondFactor()]) with
            {
                Where = OfAdministrators,
                RowsMax = 50 * AdministratorStore.PerTenantMax,
                FindObstacle = static (_, row) => new(WhyFactorCannotMove(row)),
            })
        {
            Conversion = Conversions.SecondFactors,
        },
        new(
            "second factor requirement",
            OwnRow(OwnerKind.Tenant, Authority.Host, Number("requires_second_factor", 0, 2).Or(0))),
        new(
            "recovery address",
            OfUser("recovery_address", "owner", owner: "owner").Copied(Authority.Trusted, Recovery()),
            new DeclaredTable("recovery_address", OwnerKind.Tenant, "owner", null).Copied(
                Authority.Trusted, [Administrator("recovery_address"), .. Recovery()]) with
            {
                Where = OfAdministrators,
            },
            OfUser("account_link", "expires", owner: "owner").Transient("the links expire soon"),
            OfTenant("account_link").Transient("the links expire soon"))
        {
            Conversion = Conversions.Recovery,
            References = [RecoveryReferences.Addresses],
        },
        new(
            "ban on recovery addresses",
            OwnRow(OwnerKind.Tenant, Authority.Host, Number("forbids_recovery", 0, 2).Or(0))),
        new(
            "single sign-on",
            OfTenant("login_provider").Copied(
                Authority.Trusted, Text("issuer"), Text("client_id"), Encrypted(SecretColumns.ProviderSecret).OrNull(),
                Text("audience").OrNull(), Text("mail_client_id").OrNull(), Text("mail_scope").OrNull(),
                Text("other_issuers").OrNull(), Text("other_audiences").OrNull(), Text("allowed_clients").OrNull(),
                Text("access_subject_claim").OrNull(), Flag("always_introspects").Or(0),
                Flag("trusts_unverified").Or(0),
                Text("address_claim").OrNull(), Text("subject_claim"), Flag("is_required").Or(0)),
            OwnRow(OwnerKind.User, Authority.Trusted, Text("provider_subject").OrNull()))
        {
            Conversion = Conversions.ProviderLink,
            References = [DomainReferences.ProviderLinks],
        },
        new(
            "SCIM attributes",
            OwnRow(
                OwnerKind.User, Authority.Tenant, Text("external_id").OrNull(), Text("given_name").OrNull(),
                Text("family_name").OrNull(), Flag("name_released").Or(0)),
            OwnRow(OwnerKind.User, Authority.Tenant, NotCopied("reactivated", "it matters only for an hour")))
        {
            Conversion = Conversions.Scim,
        },
        new(
            "logins",
            OfUser("recent_login", "protocol", owner: "account").LeftOut("they record the use of this server"),
            OfUser("last_login", "at", owner: "account").LeftOut("they record the use of this server"),
            OfUser("push_subscription", "id", owner: "account").Transient("clients subscribe again"),
            OfUser("web_session", null, owner: "login").Transient("users log in again"))
        {
            Conversion = Conversions.Sessions,
        },
        new("forced password change", OwnRow(OwnerKind.User, Authority.Tenant, Flag("must_change_password").Or(0)))
        {
            Conversion = Conversion.Unaffected("it is cleared with the password"),
        },
        new(
            "switches",
            OwnRow(OwnerKind.Tenant, Authority.Tenant, Switches("switches_off")),
            OwnRow(OwnerKind.User, Authority.Tenant, Switches("switches_off"), Switches("switches_on")) with
            {
                IsIndivisible = true,
            })
        {
            Conversion = Conversions.Switches,
        },
        new(
            "switches of the host",
            OwnRow(OwnerKind.Tenant, Authority.Host, Switches("host_switches_off")),
            OwnRow(OwnerKind.User, Authority.Host, Switches("host_switches_off")))
        {
            Conversion = Conversion.Unaffected("they are named with the tenant's switches"),
        },
        new(
            "switches turned on by the host",
            OwnRow(OwnerKind.Tenant, Authority.Trusted, Switches("host_switches_on")),
            OwnRow(OwnerKind.User, Authority.Trusted, Switches("host_switches_on")))
        {
            Conversion = Conversion.Unaffected("they are named with the tenant's switches"),
        },
        new("containment", OwnRow(OwnerKind.User, Authority.Tenant, Number("contained", 0, 2).Or(0)))
        {
            Conversion = Conversions.Containment,
        },
        new("door", OfDomain("domain_door", "domain").Transient("it names the old servers of this host")),
        new("state of a move", OfUser("user_move", "mailbox").Transient("it describes the mailbox on this server")),
        new(
            "open invitations",
            OfUser("invitation", "owner", owner: "owner").LeftOut("their links lead to this server"),
            OfTenant("invitation").LeftOut("their links lead to this server"))
        {
            Conversion = Conversions.Invitations,
        },
    ];

    /// <summary>The help desk or a tenant administrator, but never an administrator of the host.</summary>
    private static DeclaredColumn TenantRole() => Number("role", 2, 3);

    private static DeclaredColumn Administrator(string table) => Link(
        "owner", $"(SELECT a.folded FROM administrator a WHERE a.id = -{table}.owner)",
        "SELECT -id FROM administrator WHERE tenant = $1 AND folded = $2");

    private static DeclaredColumn[] Recovery() =>
    [
        Text("address") with { IsAddress = true }, Number("holder", 0, long.MaxValue),
        .. NotCopied("told", "it only prevents a second notice"),
    ];

    private static DeclaredColumn Switches(string name) =>
        Number(name, 0, (long)UserSwitches.All).Or(0);

    private static DeclaredColumn[] ScramKeys() =>
    [
        Bytes("salt", 1, 1024).Secret(), Number("iterations", 1, 10_000_000).Secret(),
        Sealable(CredentialColumn.StoredKey, 32, 32), Sealable(CredentialColumn.ServerKey, 32, 96),
    ];

    /// <summary>The id of a recovery code is its hash.</summary>
    private static DeclaredColumn[] SecondFactor() =>
    [
        Text("id", 4096).Key().Secret(), Number("kind", 1, 3), Text("name"),
        Encrypted(SecretColumns.TotpSecret).OrNull(), Bytes("public_key").Secret().OrNull(), Number("flags"),
        Number("counter", 0, long.MaxValue).Usage(), Time("created"), Time("last_used").OrNull().Usage(),
        Number("handle", long.MinValue, long.MaxValue).OrNull()
            with { Implied = "CASE WHEN kind <> 1 THEN second_factor.owner END" },
        .. NotCopied("attempts", "it counts recent failures"),
    ];

    /// <summary>An export of 0.7.0 lacks the salt of a recovery code and the user handle of a passkey.</summary>
    private static string? WhyFactorCannotMove(SavedRow row) =>
        Enum.Parse<FactorKind>(row["kind"]) == FactorKind.AuthenticatorApp || row.ContainsKey("handle") ? null
        : "passkeys and recovery codes in an export of version 0.7.0 cannot work, so their owner must make new ones";
}
