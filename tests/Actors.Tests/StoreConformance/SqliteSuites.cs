using MailCluster.Actors.Tests.StoreConformance.Access;
using MailCluster.Actors.Tests.StoreConformance.Accounts;
using MailCluster.Actors.Tests.StoreConformance.Calendars;
using MailCluster.Actors.Tests.StoreConformance.Diagnosis;
using MailCluster.Actors.Tests.StoreConformance.Mailboxes;
using MailCluster.Actors.Tests.StoreConformance.Maintenance;
using MailCluster.Actors.Tests.StoreConformance.Migration;
using MailCluster.Actors.Tests.StoreConformance.Outbound;
using MailCluster.Actors.Tests.StoreConformance.Terms;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class SqliteCommitTests() : CommitSuite(new SqliteEngine());

public sealed class SqliteBodyTests() : BodySuite(new SqliteEngine());

public sealed class SqliteCacheExpiryTests() : CacheExpirySuite(new SqliteEngine());

public sealed class SqliteDirectoryTests() : DirectorySuite(new SqliteEngine());

public sealed class SqlitePasswordTests() : PasswordSuite(new SqliteEngine());

public sealed class SqliteImportTests() : ImportSuite(new SqliteEngine());

public sealed class SqliteSpoolTests() : SpoolSuite(new SqliteEngine());

public sealed class SqliteOutboundTests() : OutboundSuite(new SqliteEngine());

public sealed class SqliteSentTests() : SentSuite(new SqliteEngine());

public sealed class SqliteSigningKeyTests() : SigningKeySuite(new SqliteEngine());

public sealed class SqliteAutoReplyTests() : AutoReplySuite(new SqliteEngine());

public sealed class SqliteDirectorySyncTests() : DirectorySyncSuite(new SqliteEngine());

public sealed class SqliteFolderTests() : FolderSuite(
    new SqliteEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class SqliteQuotaTests() : QuotaSuite(new SqliteEngine());

public sealed class SqliteTraceTests() : TraceSuite(new SqliteEngine());

public sealed class SqliteTenantTests() : TenantSuite(new SqliteEngine());

public sealed class SqliteMessageCacheTests() : MessageCacheSuite(new SqliteEngine());

public sealed class SqliteRemovedTests() : RemovedSuite(
    new SqliteEngine { Configure = options => options with { Removed = Kept } });

public sealed class SqliteModelTests() : ModelSuite(new SqliteEngine());

[Collection(Alone.Name)]
public sealed class SqliteStreamTests() : StreamSuite(new SqliteEngine());

public sealed class SqliteJobTests() : JobSuite(new SqliteEngine());

public sealed class SqliteAccessTests() : AccessSuite(
    new SqliteEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class SqliteErasureTests() : ErasureSuite(
    new SqliteEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class SqliteRestoreTests() : RestoreSuite(
    new SqliteEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class SqliteUsageTests() : UsageSuite(
    new SqliteEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class SqliteLargeChangeTests() : LargeChangeSuite(
    new SqliteEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class SqliteLargeMailboxTests() : LargeMailboxSuite(new SqliteEngine());

public sealed class SqliteConsoleTests() : ConsoleSuite(
    new SqliteEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class SqliteCollectionTests() : CollectionSuite(
    new SqliteEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });
