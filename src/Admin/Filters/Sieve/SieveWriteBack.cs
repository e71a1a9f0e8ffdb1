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
        var store = RouteCall.Put(edit.ToRequest());
        if (!edit.Changes(Active) || edit.Wanted["activate"].IsTrue())
        {
            return store;
        }

        var change = edit.Wanted[Active].IsTrue() ? Activate : Deactivate;
        return edit.ChangesOnly(Active) ? change : store with { Next = change };
    }
}
