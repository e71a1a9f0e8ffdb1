using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Containment;

/// <summary>Names what stays behind in a mailbox when somebody's access to it changes.</summary>
internal static class SetUpWarnings
{
    public const string TeamFilters = "This stays and sends mail away, so check it";

    /// <summary>Gives one warning for each item, so that a long one cannot displace the others.</summary>
    /// <param name="outcome">The result of the change, which is returned. A refusal gets no warnings.</param>
    public static Refusal? WarnIfDone(this Caller caller, Refusal? outcome, string lead, SetUpItem[] items)
    {
        foreach (var (index, item) in items.Take(outcome is null ? NameList.RowsToRead : 0).Index())
        {
            caller.Warn(index + 1 < NameList.RowsToRead
                ? $"{lead}: {SetUpView.Of(item)}." : $"The same applies to {items.Length - index} more.");
        }

        return outcome;
    }
}
