using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Intake.Inspection;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Storage.Stores.Learning;

namespace MailCluster.Intake.JunkControl;

/// <summary>The classifier's verdict on a message.</summary>
/// <param name="Users">The recipients that it applies to.</param>
internal sealed record ContentVerdict(int Score, bool IsJunk, HashSet<MailboxId> Users)
{
    public string Reason => FormattableString.Invariant($"the classifier gave it {Score} of 100");
}

/// <summary>
/// Scores mail from unauthenticated clients. It only adds a header field, and <see cref="JunkSorter"/> files the
/// copies. Copies for remote servers have no Junk folder in which a mistake could be found, so they are not judged.
/// </summary>
internal sealed class ClassifierInspector(
    JunkClassifier classifier, JunkModelStore store, JunkOptions options, AccountDirectory directory,
    LearningMetrics metrics) : IMessageInspector
{
    public bool IsActive => classifier.Model is not null;

    public async ValueTask<InspectionVerdict> InspectAsync(ArrivedMessage message, CancellationToken cancellationToken)
    {
        var readers = await FindReadersAsync(message, cancellationToken);
        if (readers.Count == 0 || await classifier.ScoreAsync(
            message.Octets, readers.Aggregate(static (all, one) => all.And(one)), cancellationToken) is not { } score)
        {
            return InspectionVerdict.Pass.Unchanged;
        }

        var isJunk = score >= options.Threshold;
        metrics.Judged(isJunk ? "junk" : "wanted");
        message.Findings.Content = new(score, isJunk, [.. readers.Select(static reader => reader.User)]);
        return new InspectionVerdict.Pass { Fields = [new(ScoreField.Name, ScoreField.Write(score, isJunk))] };
    }

    private async ValueTask<List<JunkReader>> FindReadersAsync(
        ArrivedMessage message, CancellationToken cancellationToken)
    {
        var readers = new List<JunkReader>();
        foreach (var to in message.Envelope.Recipients.Where(static to => !RecipientChecks.IsPostmaster(to.Path)))
        {
            var scope = new ListScope(
                to.Path.Domain is { } domain ? await directory.FindTenantAsync(domain, cancellationToken) : null,
                to.Expansion, null);
            readers.AddRange(CopyJudge.UsersOf(to)
                .Select(user => new JunkReader(scope.TenantOf(user) ?? default, user)));
        }

        var optedOut = await store.OptedOut.FilterAsync(readers.Select(static reader => reader.Tenant.Value));
        var audience = classifier.Model?.Audience;
        readers.RemoveAll(reader => optedOut.Contains(reader.Tenant.Value) || audience?.Includes(reader) != true);
        return readers;
    }
}
