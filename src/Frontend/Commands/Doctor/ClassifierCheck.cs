using MailCluster.Actors.Storage;
using MailCluster.Admin.Filters.Learning;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Warns if users rescue so much of the classifier's junk that it has raised a threshold.</summary>
internal static class ClassifierCheck
{
    public const string Name = "classifier";

    public static async Task<Finding[]> RunAsync(
        DoctorContext context, StoreInspection? store, CancellationToken cancellationToken)
    {
        if (store is null || !context.Options.Junk.Classifies)
        {
            return [];
        }

        try
        {
            var view = await LearningOperations.ReadRescuesAsync(
                new FilingStore(store, context.Time), context.Options.Junk, cancellationToken);
            return !view.IsRaised ? [Finding.Ok(Name, view.Describe())] :
            [
                Finding.Warning(
                    Name, $"The classifier has filed much wanted mail. {view.Describe()}",
                    "Ask users to look into Junk. If this persists, raise Junk.Classifier.Threshold (see junk.md)."),
            ];
        }
        catch (StoreUnavailableException e)
        {
            var problem = $"The database failed during the check: {e.Message}";
            return [Finding.Error(Name, problem, "Check it, and run doctor again.")];
        }
    }
}
