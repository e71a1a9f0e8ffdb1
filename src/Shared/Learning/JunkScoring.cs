namespace MailCluster.Shared.Learning;

/// <param name="Value">0 for wanted mail, up to 100 for junk.</param>
/// <param name="Lowered">Why the score is lower than the words alone would make it, or null.</param>
internal readonly record struct JunkScore(JunkReader Reader, int Value, string? Lowered);

/// <summary>Scores a message for each recipient, and moves the score towards 50 when in doubt (decision 83).</summary>
internal static class JunkScoring
{
    /// <summary>
    /// In a doubt, a message with this many features keeps 71 % of its log-odds, and a shorter one less.
    /// </summary>
    private const double ShortFeatures = 300;

    /// <summary>Each doubt then takes this much from the log-odds, or half once the model knows notices.</summary>
    private const double Margin = 1.5;

    /// <summary>The log-odds of mail that resembles a correction to junk, which is a score of 95.</summary>
    private const double CorrectedJunk = 3;

    public static List<JunkScore> Score(JunkModel model, MessageProfile message, IEnumerable<JunkReader> readers)
    {
        var (logOddsFor, scores) = (model.LogOddsOf(message.Features), new List<JunkScore>());
        var share = Math.Sqrt(message.Features.Length / (message.Features.Length + ShortFeatures));
        foreach (var tenant in readers.GroupBy(static reader => reader.Tenant))
        {
            var (corrections, everyone) = (model.Context.CorrectionsOf(tenant.Key, message), Audience.Of(tenant.Key));
            foreach (var reader in tenant)
            {
                var logOdds = corrections.Contains((everyone, true)) || corrections.Contains((reader.Audience, true))
                    ? Math.Max(logOddsFor(reader), CorrectedJunk) : logOddsFor(reader);
                if (logOdds > 0 && corrections.Contains((everyone, false)))
                {
                    scores.Add(new(reader, JunkModel.ScoreOf(0), "the tenant's users want similar mail"));
                    continue;
                }

                var doubts = logOdds > 0 ? model.Context.DoubtsAbout(message, reader) : [];
                var margin = model.Context.KnowsNotices(message, reader) ? Margin / 2 : Margin;
                logOdds = doubts.Aggregate(logOdds, (rest, _) => Math.Max((rest * share) - margin, 0));
                scores.Add(new(reader, JunkModel.ScoreOf(logOdds), doubts.FirstOrDefault()));
            }
        }

        return scores;
    }
}
