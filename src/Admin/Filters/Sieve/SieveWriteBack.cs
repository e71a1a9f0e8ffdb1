using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>Stores a script only if its text was edited, because the response alters one that is not UTF-8.</summary>
internal static class SieveWriteBack
{
    private const string Active = "active";

    private static readonly RouteCall Activate = new(HttpMethods.Post)
    {
        Pattern = static script => $"{script}/activate",
    };

    private static readonly RouteCall Deactivate = new(HttpMethods.Post)
    {
        Pattern = static script => $"{script[..script.LastIndexOf('/')]}/deactivate",
    };

    public static WriteBackRule RuleFor(Permission permission) => new(permission)
    {
        Informational = ["modified"],
        Editable = [Active],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        if (edit.Wanted["activate"] is { } flag && !flag.IsFlag())
        {
            return Refusal.Invalid("The request", "The value at $.activate must be true or false.");
        }

        var wasActive = edit.Current[Active].IsTrue();
        var isActive = edit.Wanted[Active].IsTrue() || edit.Wanted["activate"].IsTrue();
        var hasBytes = edit.Wanted["bytes"]?.ToString() is { Length: > 0 };
        if (!edit.Changes("content") && !hasBytes)
        {
            if (isActive == wasActive)
            {
                return RouteCall.Get;
            }

            return isActive ? Activate : Deactivate;
        }

        // One call stores and activates, so that a script with an error does not replace the old one.
        var request = edit.ToRequest();
        request["activate"] = isActive;
        return RouteCall.Put(request) with { Next = wasActive && !isActive ? Deactivate : null };
    }
}
