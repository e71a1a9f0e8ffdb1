using System.Diagnostics.Metrics;
using System.Text.Json;
using MailCluster.Actors;
using MailCluster.Admin.Migration.OldMail;

namespace MailCluster.Import.OldMail;

/// <summary>The metrics of the imports that users start.</summary>
internal sealed class OldMailMetrics
{
    private readonly Counter<long> _messages;
    private readonly Counter<long> _problems;

    public OldMailMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _messages = meter.CreateCounter<long>(
            "mailcluster.old_mail.messages", "{message}", "Messages that users' imports have handled, by result.")
            .WithSeries(("result", ["copied", "skipped"]));
        _problems = meter.CreateCounter<long>(
            "mailcluster.old_mail.problems", "{problem}",
            "Login tests and turns of users' imports that have ended with a problem.")
            .WithSeries(("problem", [.. Enum.GetValues<OldMailProblem>().Select(NameOf)]));
    }

    public void CountCopied(long messages) =>
        _messages.Add(messages, new KeyValuePair<string, object?>("result", "copied"));

    public void CountSkipped() => _messages.Add(1, new KeyValuePair<string, object?>("result", "skipped"));

    public void Count(OldMailProblem problem) =>
        _problems.Add(1, new KeyValuePair<string, object?>("problem", NameOf(problem)));

    private static string NameOf(OldMailProblem problem) =>
        JsonNamingPolicy.SnakeCaseLower.ConvertName(problem.ToString());
}
