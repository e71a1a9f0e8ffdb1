using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.SealedPasswords;

/// <summary>The routes of <see cref="SealingOperations"/>.</summary>
internal static class SealingEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Access");
        api.MapGet("/password-sealing",
                (Caller caller, SealingOperations sealing, CancellationToken cancel) =>
                    sealing.FindAsync(caller, cancel).OkAsync())
            .Describe("getPasswordSealing", "Shows whether the stored passwords are sealed under the master key");
        api.MapPost("/password-sealing",
                (Caller caller, SealingOperations sealing, CancellationToken cancel) =>
                    sealing.SetAsync(caller, seals: true, cancel).NoContentAsync())
            .Describe("sealPasswords", "Starts to seal all passwords; losing the master key then loses them");
        api.MapDelete("/password-sealing",
                (Caller caller, SealingOperations sealing, CancellationToken cancel) =>
                    sealing.SetAsync(caller, seals: false, cancel).NoContentAsync())
            .Describe("unsealPasswords", "Starts to unseal all passwords");
    }
}
