using MailCluster.Actors.Tests.Mailboxes.ColdMail;
using MailCluster.Actors.Tests.Mailboxes.Repair;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Actors.Tests.StoreConformance.Mailboxes;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

public sealed class DirectoryBodyTests() : SealedBodySuite(new(new SqliteEngine(), null));

[Trait("Group", "objects")]
public sealed class S3BodyTests(S3Fixture s3)
    : SealedBodySuite(new(new PostgresEngine(), s3)), IClassFixture<S3Fixture>;

[Trait("Group", "objects")]
[Trait("Tier", "drill")]
public sealed class S3HttpsBodyTests(S3Fixture s3)
    : SealedBodySuite(new(new SqliteEngine(), s3, isSecure: true)), IClassFixture<S3Fixture>;

[Trait("Group", "objects")]
public sealed class S3CommitTests(S3Fixture s3)
    : CommitSuite(new SealingEngine(new PostgresEngine(), s3)), IClassFixture<S3Fixture>;

[Trait("Group", "objects")]
public sealed class S3SpoolTests(S3Fixture s3)
    : SpoolSuite(new SealingEngine(new SqliteEngine(), s3)), IClassFixture<S3Fixture>;

public sealed class DirectoryPackingTests() : PackingSuite(new(new SqliteEngine(), null));

public sealed class DirectoryPackReadingTests() : PackReadingSuite(new(new SqliteEngine(), null));

public sealed class DirectoryRepairTests() : RepairSuite(new(new SqliteEngine(), null));

[Trait("Group", "objects")]
public sealed class S3RepairTests(S3Fixture s3)
    : RepairSuite(new(new PostgresEngine(), s3)), IClassFixture<S3Fixture>;

[Trait("Group", "objects")]
public sealed class S3PackingTests(S3Fixture s3)
    : PackingSuite(new(new PostgresEngine(), s3)), IClassFixture<S3Fixture>;

[Trait("Group", "objects")]
public sealed class S3PackReadingTests(S3Fixture s3)
    : PackReadingSuite(new(new PostgresEngine(), s3)), IClassFixture<S3Fixture>;

public sealed class DirectoryFaultTests() : BodyFaultSuite(new(new SqliteEngine(), null));

[Trait("Group", "objects")]
public sealed class S3FaultTests(S3Fixture s3)
    : BodyFaultSuite(new(new PostgresEngine(), s3)), IClassFixture<S3Fixture>;

public sealed class DirectorySpareTests() : SpareSuite(new(new SqliteEngine(), null));

[Trait("Group", "objects")]
public sealed class S3SpareTests(S3Fixture s3) : SpareSuite(new(new PostgresEngine(), s3)), IClassFixture<S3Fixture>;
