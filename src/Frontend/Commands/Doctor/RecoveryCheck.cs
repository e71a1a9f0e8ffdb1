using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Lists the recovery addresses that only an import has confirmed. It never reports an error.</summary>
internal static class RecoveryCheck
{
    public const string Name = "recovery";

    /// <summary>This is the size of the largest import.</summary>
    private const int ListedMax = 20_000;

    /// <param name="store">Null if there is no usable store.</param>
    public static async Task<List<Finding>> RunAsync(
        DoctorContext context, StoreInspection? store, CancellationToken cancellationToken)
    {
        if (store is null)
        {
            return [];
        }

        try
        {
            var found = await new ImportedRecoveryStore(store).ListAsync(ListedMax + 1, cancellationToken);
            var findings = found.Take(ListedMax).Select(each => Describe(context, each)).ToList();
            if (found.Count > ListedMax)
            {
                findings.Insert(0, Finding.Warning(
                    Name, $"Imports have confirmed more recovery addresses than the {ListedMax} that are listed.",
                    "Remove the unwanted ones, and run doctor again."));
            }

            return findings;
        }
        catch (StoreUnavailableException e)
        {
            var problem = $"The database failed during the check: {e.Message}";
            return [Finding.Skipped(Name, problem, "Check it, and run doctor again.")];
        }
    }

    private static Finding Describe(DoctorContext context, ImportedRecovery recovery)
    {
        var user = CommandHints.Quote(recovery.User);
        var message = $"{recovery.Address} can reset the password, and seems to be confirmed only by an import.";
        var fix = $"If it is not the user's own address, run: {context.Hints.Command($"recovery remove {user}")}";
        if (recovery.LastLink is { } sent)
        {
            message += $" A reset link was sent at {TimeText.Write(sent)} UTC.";
            fix += $"\nThen run: {context.Hints.Command($"user passwd {user} --end-other-access")}";
        }

        return Finding.Warning(recovery.User, message, fix);
    }
}
