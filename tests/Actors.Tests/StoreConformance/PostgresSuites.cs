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

public sealed class PostgresCommitTests() : CommitSuite(new PostgresEngine());

public sealed class PostgresBodyTests() : BodySuite(new PostgresEngine());

public sealed class PostgresDirectoryTests() : DirectorySuite(new PostgresEngine());

public sealed class PostgresPasswordTests() : PasswordSuite(new PostgresEngine());

public sealed class PostgresImportTests() : ImportSuite(new PostgresEngine());

public sealed class PostgresSpoolTests() : SpoolSuite(new PostgresEngine());

public sealed class PostgresOutboundTests() : OutboundSuite(new PostgresEngine());

public sealed class PostgresSentTests() : SentSuite(new PostgresEngine());

public sealed class PostgresSigningKeyTests() : SigningKeySuite(new PostgresEngine());

public sealed class PostgresAutoReplyTests() : AutoReplySuite(new PostgresEngine());

public sealed class PostgresDirectorySyncTests() : DirectorySyncSuite(new PostgresEngine());

public sealed class PostgresFolderTests() : FolderSuite(
    new PostgresEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class PostgresQuotaTests() : QuotaSuite(new PostgresEngine());

public sealed class PostgresTraceTests() : TraceSuite(new PostgresEngine());

public sealed class PostgresTenantTests() : TenantSuite(new PostgresEngine());

public sealed class PostgresMessageCacheTests() : MessageCacheSuite(new PostgresEngine());

public sealed class PostgresRemovedTests() : RemovedSuite(
    new PostgresEngine { Configure = options => options with { Removed = Kept } });

public sealed class PostgresModelTests() : ModelSuite(new PostgresEngine());

[Collection(Alone.Name)]
public sealed class PostgresStreamTests() : StreamSuite(new PostgresEngine());

public sealed class PostgresJobTests() : JobSuite(new PostgresEngine());

public sealed class PostgresAccessTests() : AccessSuite(
    new PostgresEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class PostgresErasureTests() : ErasureSuite(
    new PostgresEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class PostgresRestoreTests() : RestoreSuite(
    new PostgresEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class PostgresUsageTests() : UsageSuite(
    new PostgresEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class PostgresLargeChangeTests() : LargeChangeSuite(
    new PostgresEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class PostgresLargeMailboxTests() : LargeMailboxSuite(new PostgresEngine());

public sealed class PostgresConsoleTests() : ConsoleSuite(
    new PostgresEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });

public sealed class PostgresCollectionTests() : CollectionSuite(
    new PostgresEngine { Configure = options => options with { Removed = RemovedSuite.Kept } });
