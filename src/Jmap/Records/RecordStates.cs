using MailCluster.Jmap.Core;
using MailCluster.Jmap.Quotas;
using MailCluster.Jmap.Sending;
using MailCluster.Jmap.Sieve;

namespace MailCluster.Jmap.Records;

/// <summary>Reads the states of all <see cref="RecordType"/>s for push.</summary>
internal sealed class RecordStates(
    Journal journal, QuotaFeature quotas, IdentityFeature identities, SubmissionFeature submissions,
    VacationFeature vacation, SieveFeature scripts)
{
    private readonly RecordType[] _settings = [identities, submissions, vacation, scripts];

    public RecordType Scripts => scripts;

    /// <summary>Push calls this after each change of mail, so only the quotas are computed again.</summary>
    public async ValueTask<Dictionary<string, string>> ReadAsync(JmapAccount account, Func<string, bool> wantsType)
    {
        Dictionary<string, string> states = [];
        Func<string, string>? stored = null;
        foreach (var type in _settings.Where(type => wantsType(type.Name) && type.IsIn(account)))
        {
            stored ??= await journal.PeekAsync(account.Mailbox);
            states[type.Name] = stored(type.Name);
        }

        if (wantsType(quotas.Name) && quotas.IsIn(account))
        {
            states[quotas.Name] = (await quotas.ReadAsync(account)).State;
        }

        return states;
    }
}
