namespace MailCluster.Actors.Storage;

/// <summary>
/// The whole store. It has two implementations (SQLite and PostgreSQL), which pass the same test suite.
/// </summary>
public interface IMailStore : IAsyncDisposable
{
    ICommitter Committer { get; }

    IMailboxStore Mailboxes { get; }

    IFolderStore Folders { get; }

    IBodyStore Bodies { get; }

    IDirectoryStore Directory { get; }

    IPasswordStore Passwords { get; }

    ISpoolStore Spool { get; }

    IQuotaStore Quotas { get; }

    ITenantStore Tenants { get; }

    ITraceStore Trace { get; }

    IRemovedStore Removed { get; }

    IMessageCache MessageCache { get; }

    ITextIndex TextIndex { get; }

    IOutboundStore Outbound { get; }

    ISigningKeyStore SigningKeys { get; }

    IStsPolicyStore StsPolicies { get; }

    IAutoReplyStore AutoReplies { get; }

    /// <summary>
    /// The reason why the store cannot accept writes, for /health/ready and the log. Null while it can.
    /// </summary>
    string? Fault { get; }

    /// <summary>
    /// True while the database is unreachable. New SMTP transactions are then refused at their first command (451
    /// 4.3.0). Always false for an embedded store. Reading it needs no lock and no I/O.
    /// </summary>
    bool IsAway => false;

    /// <summary>
    /// A recent measurement of the free bytes inside the database, which the store reuses before it takes more disk
    /// space.
    /// </summary>
    long ReusableOctets { get; }
}
