using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.ColdMail;

/// <summary>
/// Finds the mailboxes that have mail to pack. For the others, it notes which new messages it has looked at, so that
/// the next pass does not read them again.
/// </summary>
internal static class DueMailboxes
{
    /// <param name="age">A mailbox is due if it has an unpacked message of this age.</param>
    public static async Task<List<long>> ListAsync(
        ISqlEngine engine, long[] mailboxes, ColdAge age, CancellationToken cancellationToken)
    {
        var surveys = await engine.ReadByIndexAsync(
            session => PackPositions.SurveyAsync(session, mailboxes, age), cancellationToken).ConfigureAwait(false);
        List<long> due = [];
        List<(long Mailbox, long Round, PackScan Scan)> scans = [];
        foreach (var survey in surveys)
        {
            var (round, _, scan) = survey.Position;
            var mayHaveMoreNew = survey.NewCount == PackPositions.NewMax;
            if (scan.Oldest < age.Date)
            {
                // A message that was left has become cold, so the packer must look at all of them again.
                due.Add(survey.Mailbox);
                scans.Add((survey.Mailbox, round, PackScan.None));
            }
            else if (survey.IsFirstCold || survey.New.Oldest < age.Date || mayHaveMoreNew)
            {
                due.Add(survey.Mailbox);
            }
            else if (survey.NewCount > 0)
            {
                scans.Add((survey.Mailbox, round, new(survey.New.Number, Math.Min(scan.Oldest, survey.New.Oldest))));
            }
        }

        if (scans.Count > 0)
        {
            _ = await engine.WriteBookkeepingAsync(
                session => PackPositions.SaveScansAsync(session, scans), cancellationToken).ConfigureAwait(false);
        }

        return due;
    }
}
