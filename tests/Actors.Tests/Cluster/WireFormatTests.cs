using System.Collections.Immutable;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Streams;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Xunit;
using static MailCluster.Actors.Tests.Limits.LimitsRun;
using Wire = MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>
/// Freezes the bytes of every message between nodes in wire-3.txt, so that later versions can be rolled out node by
/// node. Add a line for a new message, and never change one.
/// </summary>
public sealed class WireFormatTests : ISourceRefSerializer
{
    private static readonly NodePeer One = new(new(1), new(7));
    private static readonly NodePeer Two = new(new(2), new(300));
    private static readonly ByteString Bytes = ByteString.CopyFrom(1, 2);
    private static readonly ImmutableArray<MessageNumber> Numbers = [new(100), new(101), new(99)];
    private static readonly Shared.Mailboxes.Folders.PutMessage Put =
        new(new BodyId(77), 300, 302, MessageTraits.Junk, 1000, MessageAttributes.Seen, ["k"]);

    private static readonly ImmutableArray<StoreOperation.InsertBody> Bodies = [new(new(77), Bytes.Memory, 300, 1)];

    private static readonly ReportRequest Shards = new() { Shards = { 0, 1023 }, Epochs = { 5, 600 } };

    private static readonly CollectionChange CollectionsChange = new(
    [
        new CollectionWrite.Create(CollectionKind.Calendar, "w", Collection.Named("W")),
        new CollectionWrite.Rename(5, "x"),
        new CollectionWrite.SetProperties(5, ImmutableDictionary<string, string?>.Empty.Add("a", null).Add("b", "c")),
        new CollectionWrite.Put(5, "i", [1], new("u", "VTODO", DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue))
        {
            Condition = new(true, 7, 8), ScheduleTag = ScheduleTagChange.Keep,
        },
        new CollectionWrite.Delete(5, "i", ItemCondition.Absent),
        new CollectionWrite.Drop(5),
    ])
    {
        Mail = [new("s", ["r"], [2], 3)], IgnoresQuota = true,
    };

    private static readonly Dictionary<string, object> Messages = new()
    {
        ["failure"] = new Status.Failure(new AskFailedException(AskFailure.MailboxFull)),
        ["not-here"] = new Status.Failure(new AskFailedException(AskFailure.NotHere)),
        ["open"] = new MailboxProtocol.TakeSnapshot(Known: 0),
        ["opened-missing"] = new MailboxProtocol.Snapshot(null),
        ["opened-unchanged"] = new MailboxProtocol.SnapshotUnchanged(4),
        ["opened-whole"] = new MailboxProtocol.SnapshotBytes(4, 2, Bytes),
        ["opened-stream"] = new MailboxProtocol.SnapshotStream(4, 2000, null!),
        ["remove"] = new MailboxProtocol.Remove(new(Numbers)),
        ["removed"] = MailboxProtocol.Removed.Yes,
        ["show"] = new MailboxProtocol.Show(),
        ["shown"] = new MailboxProtocol.Totals(new(2, 300)),
        ["deliver"] = new DeliverMessage
        {
            Mailboxes = { 3, 400 }, Body = 77, Head = Bytes, Octets = 300, Chunks = 1, WireOctets = 302, Traits = 2,
            TraceParent = "t",
        },
        ["delivered"] = new MessageDelivered { Delivered = true, Mailboxes = { 3, 400 } },
        ["import"] = new ImportMessage
        {
            Mailbox = 3, Key = "k", Body = 77, Head = Bytes, Octets = 300, Chunks = 1, WireOctets = 302,
            InternalDateMilliseconds = 1000, Flags = 5, UniqueId = "u",
        },
        ["imported"] = new MessageImported { Outcome = MessageImported.Types.Outcome.UniqueIdTaken },
        ["set-flags"] = Change(new MailboxChange.SetFlags(
            new(2), Numbers, new(MessageAttributes.Seen, MessageAttributes.Deleted, true, ["a"], ["b"]),
            new ModSeq(9))),
        ["expunge"] = Change(new MailboxChange.Remove(new(2), Numbers, 300)),
        ["append"] = new MailboxProtocol.Change(new MailboxChange.Put(new(2), [Put]), Bodies),
        ["move"] = Change(new MailboxChange.Put(new(2), [Put], new FolderId(3), Numbers) { Restored = Numbers }),
        ["create"] = Change(new MailboxChange.CreateFolders([new("Junk", "\\Junk")])),
        ["rename"] = Change(new MailboxChange.RenameFolders([(new FolderId(2), "Old")])),
        ["delete"] = Change(new MailboxChange.DeleteFolder(new(2))),
        ["subscribe"] = Change(new MailboxChange.Subscribe(["Old"], true)),
        ["see-recent"] = Change(new MailboxChange.SeeRecent(new(2), new Uid(9))),
        ["import-into-folder"] =
            new MailboxProtocol.Change(new MailboxChange.Import(new(2), Put, "k", "u", new(7), new Uid(9)), Bodies),
        ["end-import"] = Change(new MailboxChange.EndImport(new(2))),
        ["import-move"] = Change(new MailboxChange.Import(new(2), Put, "k", null, new(7), new Uid(9))
        {
            Note = "n", Before = new(new(3), new(100), "o"),
        }),
        ["adopt-uids"] = Change(new MailboxChange.AdoptUids(new(2), new(7), new Uid(9))),
        ["renumber"] = Change(new MailboxChange.Renumber(new(2), Numbers, [new(1), new(2), new(3)])),
        ["correct"] = Change(new MailboxChange.Correct(new(2), [new(new(5), 7, "a"), new(new(6), 8, null)])),
        ["describe"] = Change(new MailboxChange.DescribeFolder(new(2), "", 7)),
        ["batch"] = new MailboxProtocol.Change(
            new MailboxChange.Batch(
                [new MailboxChange.Remove(new(2), Numbers, 9) { IsMove = true }],
                new(new(300), WriteImpact.Removal) { FolderVersion = 7 }),
            [new(new(5), Bytes.Memory, 2, 0)]),
        ["change-part"] = new ChangeMailbox { Mailbox = 3, Change = Bytes, Transfer = 9, Before = 10, IsMore = true },
        ["changed"] = new MailboxProtocol.Changed(new(ChangeOutcome.Done, new ModSeq(300), new(7), new Uid(9))),
        ["parts-missing"] = ClusterChanges.PartsMissing,
        ["change-collections"] = new CollectionPart { Part = new() { Mailbox = 3, Change = Bytes } },
        ["collections-changed"] = new CollectionResult(CollectionOutcome.UidConflict)
        {
            Written = [new(9, true, 7)], FailedAt = 1, ConflictingName = "a",
        },
        ["watch"] = new WatchMailbox { Mailbox = 3 },
        ["has-changed"] = new MailboxHasChanged { Mailbox = 3, Modseq = 300 },
        ["watch-ended"] = new WatchEnded { Mailbox = 3, IsFull = true },
        ["join-delivery"] = new MailboxProtocol.JoinDelivery(9),
        ["prepare"] = new MailboxProtocol.Prepare(),
        ["spool-arrived"] = new SpoolArrived { Mailboxes = { 3, 4 }, Rows = { 5, 600 } },
        ["spool-ended"] = new SpoolEnded { Rows = { 5, 600 } },
        ["outbound"] = new OutboundArrived { Domain = "a.test", Tenant = 3, IsRetry = true, IsWithdrawn = true },
        ["run-transfer"] = TransferWire.Write(9, DelegatedTransferTests.Sample),
        ["transfer-query"] = new TransferQuery { Ticket = 9, Cancel = true },
        ["transfer-state"] = TransferWire.Write(DelegatedTransferTests.Result),
        ["admit"] = new SourceProtocol.Admit(Gateway, 7, 20, 300),
        ["admitted"] = Admission.Admitted,
        ["admitted-owing"] = Admission.AdmittedOwing,
        ["too-many"] = Admission.TooMany,
        ["give-back"] = new SourceProtocol.GiveBack(7, 301),
        ["report"] = new HeldPermitsReport
        {
            Version = 302,
            Parts = 1,
            Shards = Shards,
            Permits =
            {
                new HeldPermitRow
                {
                    Subject = LimitKey.Of(Source).ToWire(), Binding = Gateway, Connection = 7, IsPending = true,
                },
            },
        },
        ["want-report"] = Shards,
        ["check-reports"] = SourceProtocol.CheckReports.Instance,
        ["freed"] = new PlaceFreed { Subject = LimitKey.Of(Gateway, RateKey.All).ToWire() },
        ["take"] = new SourceProtocol.Take(Gateway, 60),
        ["taken"] = RateVerdict.Taken,
        ["exceeded"] = RateVerdict.Exceeded,
        ["owe-tarpit"] = new SourceProtocol.OweTarpit(),
        ["judge-logon"] = new SourceProtocol.JudgeLogon(Source),
        ["logon-judged"] = new LogonVerdict(TimeSpan.FromMilliseconds(250), true, true),
        ["logon-failed"] = new SourceProtocol.LogonFailed(null),
        ["logon-succeeded"] = new SourceProtocol.LogonSucceeded(Source),
        ["logon-recorded"] = new LogonVerdict(TimeSpan.Zero, false, true) { IsSuccessRecorded = true },
        ["renew-watches"] = new RenewWatches { Watches = { new WatchMailbox { Mailbox = 3, NotifiedModseq = 0 } } },
        ["watches-renewed"] = new WatchesRenewed { Mailboxes = { 3, 4 } },
    };

    private readonly EntityRelay _relay;
    private readonly WireFrames _frames;

    public WireFormatTests()
    {
        var scheduler = new SeededScheduler(1);
        _relay = new AskingNode(new SimulatedNetwork(scheduler), scheduler, One).Relay;
        _frames = new WireFrames(_relay, "c1", this);
    }

    [Fact]
    public void Every_message_is_written_in_its_frozen_bytes()
    {
        (string Name, IMessage Message)[] frames =
        [
            ("entity-frame", _frames.Write(Request())),
            ("keyed-frame", _frames.Write(Request() with { Key = new(new(300), 1, 2) })),
            ("node-frame", _frames.Write(new NodeEnvelope(Two, One, 9, MailboxProtocol.Removed.Yes))),
            ("stream-part", new MaildropPart { Part = Bytes }),
            ("introduction", new Introduction
            {
                Cluster = "c1", From = WireFrames.Write(One), To = WireFrames.Write(Two), OldestWireVersion = 3,
                NewestWireVersion = 4,
            }),
            ("introduction-answer", new IntroductionAnswer
            {
                Verdict = IntroductionAnswer.Types.Verdict.NoCommonVersion, From = WireFrames.Write(Two),
                OldestWireVersion = 3, NewestWireVersion = 4,
            }),
            ("collection-request", CollectionWire.Write(CollectionsChange)),
            .. Messages.Select(one => (one.Key, (IMessage)EntityWire.Write(one.Value, this))),
        ];
        var written = frames.Select(frame => $"{frame.Name} {Convert.ToHexStringLower(frame.Message.ToByteArray())}");
        Assert.Equal(Frozen().Select(line => $"{line.Key} {Convert.ToHexStringLower(line.Value)}"), written);
    }

    [Fact]
    public void Every_frozen_body_is_read_as_the_message_that_was_written()
    {
        var frozen = Frozen();
        var request = CollectionRequest.Parser.ParseFrom(frozen["collection-request"]);
        Assert.Equal(request, CollectionWire.Write(CollectionWire.Read(request)!));
        foreach (var (name, message) in Messages)
        {
            var read = EntityWire.Read(Body.Parser.ParseFrom(frozen[name]), this);
            Assert.IsType(message.GetType(), read);
            Assert.Equal(frozen[name], EntityWire.Write(read, this).ToByteArray());
        }
    }

    [Fact]
    public void Every_kind_of_body_and_of_change_is_frozen()
    {
        var bodies = Messages.Values.Select(message => EntityWire.Write(message, this)).ToList();
        Assert.Equal(
            Enum.GetValues<Body.KindOneofCase>().Skip(1), bodies.Select(body => body.KindCase).Distinct().Order());
        Assert.Equal(
            Enum.GetValues<Wire.FolderChange.ChangeOneofCase>(),
            bodies.Select(body => body.ChangeMailbox?.ChangeCase ?? default).Distinct().Order());
    }

    [Fact]
    public void A_request_keeps_its_entity_its_requester_and_its_deadline()
    {
        var read = _frames.Read(EntityFrame.Parser.ParseFrom(Frozen()["entity-frame"]));
        Assert.Equal(Request(), read with { ReplyTo = ActorRefs.Nobody });
    }

    [Fact]
    public void An_expired_request_is_sent_without_its_message()
    {
        var mail = new DeliverMessage { Head = ByteString.CopyFrom(new byte[60_000]) };
        var frame = _frames.Write(Request() with { Message = mail, Deadline = _relay.After(TimeSpan.Zero) });
        Assert.InRange(frame.CalculateSize(), 1, 100);
        Assert.True(_frames.Read(EntityFrame.Parser.ParseFrom(frame.ToByteArray())).IsExpired(_relay.Time));
    }

    [Theory]
    [InlineData("calendar-work")]
    [InlineData("calendar-5")]
    [InlineData("ipv4")]
    [InlineData("4711/filters")]
    [InlineData("4712")]
    [InlineData("shard-128")]
    [InlineData("")]
    public void A_request_for_an_unknown_or_misplaced_entity_fails_before_it_reaches_the_region(string entity)
    {
        object? reply = null;
        var request = _relay.Pending.TryAdd(new(new ReplyRef(_relay.System, one => reply = one), default));
        var frame = _frames.Write(Request() with { From = One, Request = request });
        frame.Entity = entity;
        Assert.Throws<SerializationException>(() => _frames.Read(frame));
        Assert.Equal(AskFailure.Failed, ((AskFailedException)Assert.IsType<Status.Failure>(reply).Cause).Why);
    }

    [Fact]
    public void A_frame_of_another_cluster_is_refused() => Assert.Throws<SerializationException>(
        () => new WireFrames(_relay, "c2", this).Read(EntityFrame.Parser.ParseFrom(Frozen()["entity-frame"])));

    [Fact]
    public void A_body_of_a_newer_version_passes_through_a_region_unchanged()
    {
        var newer = Convert.FromHexString("A238020801");
        Assert.Equal(newer, EntityWire.Write(EntityWire.Read(Body.Parser.ParseFrom(newer), this), this).ToByteArray());
    }

    ByteString ISourceRefSerializer.Write(ISourceRef<MaildropPart> source) => Bytes;

    ISourceRef<MaildropPart> ISourceRefSerializer.Read(ByteString source) => null!;

    private static MailboxProtocol.Change Change(MailboxChange change) => new(change, []);

    private static OrderedDictionary<string, byte[]> Frozen()
    {
        using var file = new StreamReader(typeof(WireFormatTests).Assembly.GetManifestResourceStream("wire-3.txt")!);
        return new(file.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(line => line.Split(' '))
            .Select(line => KeyValuePair.Create(line[0], Convert.FromHexString(line[1]))));
    }

    private EntityEnvelope Request() => new(EntityAddress.Of(new MailboxId(4711)), new MailboxProtocol.Show())
    {
        From = Two,
        Request = 9,
        Deadline = _relay.After(TimeSpan.FromSeconds(10)),
    };
}
