using System.Diagnostics.Metrics;

namespace MailCluster.Actors.JunkControl;

/// <summary>The metrics of the classifier, of lessons and of known correspondents.</summary>
internal sealed class LearningMetrics
{
    private readonly Counter<long> _lessons;
    private readonly Counter<long> _verdicts;
    private readonly Counter<long> _rescues;

    public LearningMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _lessons = meter.CreateCounter<long>(
            "mailcluster.junk.lessons", "{message}",
            "Lessons that were passed to a filter, by filter. \"none\" means that the message was gone.")
            .WithSeries(("filter", ["classifier", "rspamd", "none"]));
        _verdicts = meter.CreateCounter<long>(
            "mailcluster.junk.verdicts", "{message}",
            "Messages that the classifier judged, by result. \"correspondent\" counts junk that was delivered because "
            + "the recipient knows the sender.").WithSeries(("result", ["junk", "wanted", "correspondent"]));
        _rescues = meter.CreateCounter<long>(
            "mailcluster.junk.rescues", "{message}", "Messages that the classifier filed and a user then rescued.");
        _rescues.Add(0);
    }

    public void Rescued() => _rescues.Add(1);

    public void Taught(string filter) => _lessons.Add(1, new KeyValuePair<string, object?>("filter", filter));

    public void Judged(string result) => _verdicts.Add(1, new KeyValuePair<string, object?>("result", result));
}
