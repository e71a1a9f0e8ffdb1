using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Mailboxes.ObjectStorage;

internal sealed record StoreView(
    [property: Description("none, s3 or directory")] string Kind,
    [property: Description("The bucket or the directory")] string? Location,
    [property: Description("True if this node writes new bodies to the object store")] bool Writable,
    [property: Description("Why this node cannot use the object store")] string? Problem,
    [property: Description("True if bodies in the database are compressed and encrypted too")] bool SealsBodies,
    [property: Description("Bodies that wait in the database to become objects, up to 100,000")] long Unmoved,
    [property: Description("Unused objects that are kept for backups, up to 100,000")] long AwaitingDeletion,
    [property: Description("What to change in the bucket's versioning or lifecycle rules")] string? Advice = null,
    [property: Description("The packs of cold mail")] PackingView? Packing = null,
    [property: Description("Unreadable bodies whose loss is not confirmed, up to 100,000")] long Suspected = 0,
    [property: Description("Bodies whose loss is confirmed, up to 100,000")] long Lost = 0,
    [property: Description("Says that the bucket is older than the database, until an audit")] string? Outdated = null);

internal sealed record PackingView(
    [property: Description("This node's job: off, upgrading, paused, failing, running or idle")] string State,
    [property: Description("The last failure, until a pass ends without one")] string? Problem,
    [property: Description("An estimate of the running pass's progress, from 0 to 1")] double? Progress,
    [property: Description("When a pass of this node last ended with no work left")] DateTimeOffset? Completed,
    [property: Description("The packed bodies of all nodes")] long Bodies,
    [property: Description("The packs that are in use")] long Packs,
    [property: Description("The size of those packs")] long Bytes,
    [property: Description("The part of that size that belongs to existing bodies")] long LiveBytes);

internal sealed record StoreFindingView(
    [property: Description("missing, damaged or orphaned; with \"repair\" also repaired")] string Kind,
    [property: Description("The id of the message, as in the trace. Null for an orphan")] string? Message,
    [property: Description("The name of the object")] string? Name,
    string Problem,
    [property: Description("Up to ten of the users who have the message")] IReadOnlyList<string> Mailboxes,
    [property: Description("In an audit: suspected, lost or repaired. Null for an orphan")] string? Status = null);

internal sealed record StoreStepView(
    [property: Description("Pass it as \"after\" to continue. Null when the work is done")] string? Next,
    [property: Description("An estimate of the progress, from 0 to 1")] double Progress,
    [property: Description("The bodies that this step moved or found intact")] long Bodies,
    [property: Description("The original size of the bodies that this step worked on")] long Bytes,
    IReadOnlyList<StoreFindingView> Findings,
    [property: Description("True if the figures include those of an interrupted run")] bool Resumed = false,
    [property: Description("After a move to the database, the bodies that are still packed")] long StillPacked = 0);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(StoreView))]
[JsonSerializable(typeof(StoreStepView))]
internal sealed partial class BodyJson : JsonSerializerContext;
