using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>A write-back can lock or terminate, but only DELETE lifts either state.</summary>
internal static class LifecycleWriteBack
{
    public static readonly WriteBackRule Lock = new(Permission.ChangeHost)
    {
        Editable = ["locked"],
        Translate = static edit =>
            edit.Wanted["locked"].IsTrue() ? RouteCall.Put(edit.ToRequest()) : edit.KeepDespite("locked"),
    };

    public static readonly WriteBackRule Termination = new(Permission.ChangeHost)
    {
        IsResponse = DoesNotTerminate,
        CheckQuery = RefuseForGood,
        Informational = ["restorableUntil"],
        Editable = [Terminated],
        Translate = static edit => edit.KeepDespite(Terminated),
    };

    private const string Terminated = "terminated";

    /// <summary>Some clients omit a false. Any other body terminates the tenant, and that can be repeated.</summary>
    private static bool DoesNotTerminate(JsonObject body) =>
        !body[Terminated].IsTrue() && (body.ContainsKey(Terminated) || body.ContainsKey("restorableUntil"));

    private static Refusal? RefuseForGood(IQueryCollection query)
    {
        if (!bool.TryParse(query["forGood"], out var forGood) || !forGood)
        {
            return null;
        }

        return Refusal.Invalid(
            "The request", "forGood=true needs \"terminated\": true, or no body. Nothing was changed.");
    }
}
