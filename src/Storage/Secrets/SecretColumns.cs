namespace MailCluster.Storage.Secrets;

/// <summary>A binary column whose values pass through <see cref="SecretProtector"/>. It may be NULL.</summary>
/// <param name="Description">A plural noun for reports, such as "DKIM keys".</param>
internal sealed record SecretColumn(string Table, string Column, string Description)
{
    /// <summary>The text columns of the table's primary key.</summary>
    public string[] TextKeys { get; init; } = [];

    /// <summary>The bigint columns of the table's primary key.</summary>
    public string[] NumberKeys { get; init; } = [];

    /// <summary>
    /// The SET clause that discards an unreadable value, such as "password = NULL". If null, the row is deleted.
    /// </summary>
    public string? DiscardBySetting { get; init; }

    /// <summary>Tells the operator what follows from discarding these secrets, in one sentence.</summary>
    public required string AfterDiscard { get; init; }

    /// <summary>
    /// Encrypts each value under its own subkey of the data key. A column with billions of values needs this, because
    /// AES-GCM allows only 2^32 random nonces for one key (NIST SP 800-38D §8.3).
    /// </summary>
    public bool UsesSubkeys { get; init; }
}

/// <summary>
/// Lists the columns that hold secrets. Encrypting existing rows and discarding unreadable ones work from this list.
/// Never rename a listed table or column, because its name is authenticated with each value.
/// </summary>
internal static class SecretColumns
{
    public static readonly SecretColumn DkimKey = new("signing_key", "private_key", "DKIM keys")
    {
        TextKeys = ["domain", "selector"],
        AfterDiscard = "Mail is sent unsigned until \"mailcluster domain dns\" has created and found new keys.",
    };

    public static readonly SecretColumn ConsoleKey = new("console_key", "secret", "console keys")
    {
        NumberKeys = ["id"],
        AfterDiscard = "The console creates a new key, and forms that are open in a browser must be loaded again.",
    };

    public static readonly SecretColumn TotpSecret = new("second_factor", "secret", "authenticator app secrets")
    {
        TextKeys = ["id"],
        NumberKeys = ["owner"],
        DiscardBySetting = "secret = NULL",
        AfterDiscard = "Their owners need a passkey, a recovery code or \"mailcluster second-factor reset\" to log in.",
    };

    public static readonly SecretColumn AcmeAccountKey = new("acme_account", "private_key", "ACME account keys")
    {
        TextKeys = ["directory"],
        DiscardBySetting = "private_key = NULL, url = ''",
        AfterDiscard = "A new account is registered at the CA.",
    };

    public static readonly SecretColumn CertificateKey = new("certificate_key", "private_key", "certificate keys")
    {
        TextKeys = ["subject"],
        NumberKeys = ["domain"],
        AfterDiscard = "New certificates are ordered. Until they arrive, clients get the default certificate.",
    };

    public static readonly SecretColumn CertificateOrderKey =
        new("certificate_key", "order_key", "keys of open certificate orders")
        {
            TextKeys = ["subject"],
            NumberKeys = ["domain"],
            DiscardBySetting = "order_key = NULL",
            AfterDiscard = "The orders are placed again.",
        };

    public static readonly SecretColumn DirectoryPassword = new("tenant_directory", "bind_password", "LDAP passwords")
    {
        NumberKeys = ["tenant"],
        DiscardBySetting = "bind_password = NULL",
        AfterDiscard =
            "Directory users cannot log in until \"mailcluster directory set\" has stored the password again.",
    };

    public static readonly SecretColumn DirectoryClientKey = new("tenant_directory", "client_key", "LDAP client keys")
    {
        NumberKeys = ["tenant"],
        DiscardBySetting = "client_key = NULL",
        AfterDiscard = "Directory users cannot log in until \"mailcluster directory set\" has stored the key again.",
    };

    public static readonly SecretColumn CalendarUrl = new("published_calendar", "secret", "published calendar URLs")
    {
        NumberKeys = ["mailbox", "collection", "is_busy_only"],
        AfterDiscard = "Their owners must publish the calendars again, and give subscribers the new URLs.",
    };

    public static readonly SecretColumn WebhookSecret = new("webhook", "secret", "webhook secrets")
    {
        NumberKeys = ["id"],
        AfterDiscard = "Their webhooks are removed, and must be added again.",
    };

    public static readonly SecretColumn OldWebhookSecret = new("webhook", "old_secret", "replaced webhook secrets")
    {
        NumberKeys = ["id"],
        DiscardBySetting = "old_secret = NULL",
        AfterDiscard = "Only the new secrets sign.",
    };

    public static readonly SecretColumn ProviderSecret =
        new("login_provider", "client_secret", "client secrets of login providers")
        {
            NumberKeys = ["tenant"],
            DiscardBySetting = "client_secret = NULL",
            AfterDiscard = "Single sign-on fails until \"mailcluster sso set\" has stored the secret again.",
        };

    public static readonly SecretColumn PushKey = new("push_key", "secret", "VAPID keys")
    {
        NumberKeys = ["id"],
        AfterDiscard = "A new key is created, and JMAP clients subscribe again.",
    };

    public static readonly SecretColumn PushTarget = new("push_subscription", "secret", "push subscriptions")
    {
        NumberKeys = ["account", "id"],
        AfterDiscard = "JMAP clients get no push notifications until they subscribe again.",
    };

    public static readonly SecretColumn TsigSecret = new("name_server", "secret", "TSIG secrets")
    {
        NumberKeys = ["id"],
        AfterDiscard = "No DNS record is published until \"mailcluster name-server set\" has been run again.",
    };

    public static readonly SecretColumn OldMailPassword = new("old_mail_import", "secret", "passwords of imports")
    {
        NumberKeys = ["mailbox"],
        AfterDiscard = "Their users must start the imports of their old mail again.",
    };

    public static readonly IReadOnlyList<SecretColumn> All =
    [
        DkimKey,
        TotpSecret,
        ConsoleKey,
        AcmeAccountKey,
        CertificateKey,
        CertificateOrderKey,
        DirectoryPassword,
        DirectoryClientKey,
        CalendarUrl,
        WebhookSecret,
        OldWebhookSecret,
        ProviderSecret,
        PushKey,
        PushTarget,
        TsigSecret,
        OldMailPassword,
    ];
}
