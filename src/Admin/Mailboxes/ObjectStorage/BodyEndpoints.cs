using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Mailboxes.ObjectStorage;

/// <summary>The routes of <see cref="BodyOperations"/>.</summary>
internal static class BodyEndpoints
{
    private const string InSteps =
        "Each request works for a few seconds. Repeat it with \"after\" set to the \"next\" of the response until that "
        + "is null. \"rate\" limits the bytes of mail per second, and defaults to 20 MiB. With \"resume\" and "
        + "without \"after\", the response is the sum of an interrupted run, if there is one.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Cluster");
        api.MapGet("/store",
                (Caller caller, BodyOperations bodies, CancellationToken cancel) =>
                    bodies.ShowAsync(caller, cancel).OkAsync())
            .Describe("showStore", "Shows where this node stores message bodies");
        api.MapPost("/store/move",
                (string? to, string? after, bool? resume, long? rate, Caller caller, BodyOperations bodies,
                    CancellationToken cancel) =>
                    bodies.MoveAsync(caller, to, new(after, resume == true), rate, cancel).OkAsync())
            .Describe("moveBodies", "Moves stored bodies to the object store or to the database", 409)
            .WithDescription($"\"to\" is objects or database. {InSteps}");
        api.MapPost("/store/audit",
                (string? after, bool? resume, bool? quick, bool? deleteOrphans, long? rate, bool? repair,
                    bool? confirmLosses, Caller caller, BodyOperations bodies, CancellationToken cancel) =>
                {
                    var request = new StoreAuditRequest(quick == true, deleteOrphans == true, rate)
                    {
                        Repairs = repair == true,
                        ConfirmsLosses = confirmLosses == true,
                    };
                    return bodies.AuditAsync(caller, new(after, resume == true), request, cancel).OkAsync();
                })
            .Describe("auditBodies", "Finds missing, damaged and orphaned objects", 409)
            .WithDescription(
                $"{InSteps} \"quick\" only compares sizes. \"deleteOrphans\" has orphans deleted after "
                + "Store.Objects.BackupRetention. \"repair\" repairs unreadable bodies from their earlier places. "
                + "\"confirmLosses\" does so too, and records the rest as lost.");
        api.MapPost("/store/claim",
                (bool? force, Caller caller, BodyOperations bodies, CancellationToken cancel) =>
                    bodies.ClaimAsync(caller, force == true, cancel).OkAsync())
            .Describe("claimBucket", "Makes a restored database the owner of its bucket", 409)
            .WithDescription("Never use it in a trial restore. \"force\" takes a bucket that was in use just now.");
    }
}
