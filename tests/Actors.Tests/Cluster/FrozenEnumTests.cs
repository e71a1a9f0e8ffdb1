using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>Enums that are sent between nodes or stored by number: members are added, never renumbered.</summary>
public sealed class FrozenEnumTests
{
    [Theory]
    [InlineData(
        typeof(ChangeOutcome), "Done=0 Conflict=1 LimitReached=2 OverQuota=3 Unavailable=4 Unknown=5 UniqueIdTaken=6")]
    [InlineData(
        typeof(MessageTraits),
        "None=0 Binary=1 Utf8Header=2 Junk=4 SenderChecked=16 Scheduling=32 AuthorVerified=64 CalendarOnly=128 "
        + "LoopChecked=256 ArchiveCopy=512 SentCopy=1024 Scored=2048 Archived=4096 RequiresTls=8192")]
    [InlineData(typeof(Shared.Learning.LessonKind), "None=0 Junk=1 NotJunk=2 Wanted=3 Kept=4 Retraction=5")]
    [InlineData(typeof(WriteImpact), "Delivery=0 Change=1 Removal=2")]
    [InlineData(typeof(Actors.Outbound.RecipientFate), "Taken=0 Deferred=1 Refused=2")]
    [InlineData(typeof(MessageAttributes), "None=0 Seen=1 Answered=2 Flagged=4 Deleted=8 Draft=16")]
    [InlineData(typeof(CollectionKind), "Home=0 Calendar=1 AddressBook=2 Inbox=3")]
    [InlineData(
        typeof(CollectionOutcome),
        "Unavailable=0 Done=1 NoCollection=2 NoItem=3 ConditionFailed=4 UidConflict=5 NameTaken=6 InvalidName=7 "
        + "Protected=8 TooLarge=9 TooMany=10 OverQuota=11")]
    [InlineData(typeof(Shared.Accounts.Party), "None=0 Host=1 Tenant=2 Directory=4 Provider=8 Unrecorded=16")]
    [InlineData(typeof(Shared.Accounts.HostLock), "None=0 Locked=1 Terminated=2")]
    [InlineData(typeof(NodeState), "Joining=0 Up=1 Draining=2 Down=3")]
    [InlineData(typeof(SealState), "Unsealed=0 Sealing=1 Sealed=2 Unsealing=3")]
    [InlineData(typeof(DmarcAction), "None=0 Junk=1 Refuse=2")]
    [InlineData(
        typeof(SpoolMarks),
        "None=0 DelayTold=1 RequiresTls=2 HeldByLimit=4 HeldByOperator=8 Failed=16 Quarantined=32 Relayed=64")]
    [InlineData(typeof(CachedText), "Head=10 Structure=11 Envelope=13 BodyStructure=14 Outline=15")]
    [InlineData(
        typeof(TraceKind),
        "Delivered=1 Waiting=2 Refused=3 Fetched=4 Removed=5 LoginFailed=6 Erased=7 Sent=8 Returned=9 MessageId=32")]
    [InlineData(typeof(Shared.Sending.OriginKind), "Outsider=0 User=1 Host=2 Reply=3 Report=4 Notice=5 Account=6")]
    [InlineData(typeof(AccountLinkKind), "Reset=1 Confirmation=2 Login=3 Invitation=4")]
    [InlineData(typeof(ShareKind), "Mailbox=1 Folder=2 Calendar=3 AddressBook=4")]
    [InlineData(
        typeof(AccessRights),
        "None=0 Lookup=1 Read=2 Reader=3 Seen=4 Write=8 Insert=16 Post=32 CreateFolder=64 DeleteFolder=128 "
        + "DeleteMessages=256 Expunge=512 Writer=831 Member=1023 Administer=1024 Owner=2047 SendAs=2048")]
    public void An_enum_that_is_sent_or_stored_keeps_its_numbers(Type type, string members) =>
        Assert.Equal(members, string.Join(' ', Enum.GetValues(type).Cast<Enum>().Select(one => $"{one}={one:D}")));
}
