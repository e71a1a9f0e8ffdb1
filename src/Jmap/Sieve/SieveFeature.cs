using MailCluster.Actors;
using MailCluster.Actors.Sieve;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Records;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Sieve;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Filters.Sieve;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Sieve;

/// <summary>SieveScript (RFC 9661).</summary>
internal sealed class SieveFeature(Journal journal, ISqlEngine engine, SieveScriptStore store, BlobFinder blobs)
    : RecordType(journal, "SieveScript", Capability.Sieve, "name", "blobId", "isActive"), IBlobSource
{
    /// <summary>The least that RFC 9661 §1.2.1 allows, for 128 characters.</summary>
    public const int NameBytesMax = 512;

    private readonly ScriptIdStore _scripts = new(engine);

    public char Prefix => 'S';

    public override IEnumerable<Capability> Capabilities =>
    [
        new(Capability.Sieve)
        {
            IsIn = IsIn,
            OfServerAsync = static () =>
                new(new JsonObject { ["implementation"] = $"MailCluster {ProgramVersion.Short}" }),
            OfAccount = static _ => new()
            {
                ["maxSizeScriptName"] = NameBytesMax,
                ["maxSizeScript"] = SieveLimits.ScriptBytes,
                ["maxNumberScripts"] = ScriptRules.ScriptsMax,
                ["maxNumberRedirects"] = SieveLimits.Redirects,
                ["sieveExtensions"] = SieveScript.Capabilities.ToJson(),
                ["notificationMethods"] = new JsonArray("mailto"),
                ["externalLists"] = null,
            },
        },
    ];

    public override IEnumerable<JmapMethod> Methods =>
    [
        Get(), Changes(), Method("set", ChangeAsync), Method("validate", ValidateAsync),
        .. Queries(
            ["name", "isActive"], ReadCondition, ("name", static one => one["name"].AsText()!),
            ("isActive", static one => (bool)one["isActive"]!)),
    ];

    /// <summary>A blob is immutable, so its id is a digest of the content.</summary>
    public static string BlobIdOf(IdentifiedScript script) => "S" + Journal.Digest(script.Content);

    /// <summary>Requires the switch and the rights of a ManageSieve login.</summary>
    public override bool IsIn(JmapAccount account) => !account.SwitchedOff.HasFlag(UserSwitches.Sieve)
        && (account.IsPersonal || Delegation.FindMissingRight(account.Rights, UserSwitches.Sieve) is null);

    public async ValueTask<Blob?> FindAsync(JmapCall call, string blobId) => IsIn(call.Account)
        && (await _scripts.ListAsync(call.Account.Mailbox)).FirstOrDefault(one => BlobIdOf(one) == blobId) is { } script
            ? Blob.Of(script.Content) : null;

    protected override async ValueTask<JsonObject[]> ListAsync(JmapAccount account) =>
        [.. (await _scripts.ListAsync(account.Mailbox)).Select(ScriptChanges.Describe)];

    private static Func<JsonObject, bool> ReadCondition(JsonFields filter)
    {
        var (name, isActive) = (filter.Text("name"), filter.Flag("isActive"));
        return one => Contains(one["name"], name) && (isActive is null || isActive == one["isActive"].AsFlag());
    }

    private ValueTask<MethodResult> ChangeAsync(JmapCall call)
    {
        var activate = call.Arguments.Text("onSuccessActivateScript");
        var deactivates = call.Arguments.Flag("onSuccessDeactivateScript") ?? false;
        return SetAsync(
            call, (set, _) => new ScriptChanges(call, _scripts, store, blobs).RunAsync(set, activate, deactivates));
    }

    private async ValueTask<MethodResult> ValidateAsync(JmapCall call)
    {
        var blobId = call.Arguments.RequiredText("blobId");
        if (call.Arguments.CheckArguments() is { } invalid)
        {
            return invalid;
        }

        var (_, error) = await new ScriptChanges(call, _scripts, store, blobs).ReadAsync(blobId);
        return new JsonObject
        {
            ["error"] = (error is { Type: "tooLarge" } ? error with { Type = "invalidSieve" } : error)?.ToJson(),
        };
    }
}
