namespace MailCluster.Jmap.Core;

/// <summary>The core capability with its limits (RFC 8620 §2), and Core/echo (§4).</summary>
internal sealed class CoreFeature(JmapSettings settings) : JmapFeature
{
    public const int MaxSizeRequest = 10_000_000;
    public const int MaxCallsInRequest = 64;
    public const int MaxObjectsInGet = 1000;
    public const int MaxObjectsInSet = 1000;

    public override IEnumerable<JmapMethod> Methods =>
        [new("Core/echo", Capability.Core, static call => new(call.Arguments.Source)) { HasAccount = false }];

    public override IEnumerable<Capability> Capabilities =>
    [
        new(Capability.Core)
        {
            OfServerAsync = () => new(new JsonObject
            {
                ["maxSizeUpload"] = settings.MaxUploadSize,
                ["maxConcurrentUpload"] = settings.MaxRequestsPerUser,
                ["maxSizeRequest"] = MaxSizeRequest,
                ["maxConcurrentRequests"] = settings.MaxRequestsPerUser,
                ["maxCallsInRequest"] = MaxCallsInRequest,
                ["maxObjectsInGet"] = MaxObjectsInGet,
                ["maxObjectsInSet"] = MaxObjectsInSet,
                ["collationAlgorithms"] = Comparator.Collations.ToJson(),
            }),
        },
    ];
}
