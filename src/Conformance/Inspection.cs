namespace MailCluster.Conformance;

/// <summary>Runs the requested probes one by one, and then runs the slow ones concurrently.</summary>
internal sealed class Inspection(Target target, TimeProvider time)
{
    /// <summary>The probes in running order. The one that exhausts the message rate limit comes last.</summary>
    public static IReadOnlyList<Probe> Probes { get; } =
    [
        .. SmtpProbes.All, .. ExtensionProbes.All, .. SaslProbes.All, .. SessionProbes.All, .. ConnectionProbes.All,
        .. Pop3Probes.All, .. MailboxProbes.All, .. CarriedProbes.All, .. ImapProbes.All, .. MessageProbes.All,
    ];

    /// <param name="only">The ids of the requirements to check; empty means all.</param>
    /// <param name="progress">Called when the probe for a requirement starts.</param>
    /// <returns>The results, in the order of the requirement document.</returns>
    /// <exception cref="UnreachableTargetException">The server does not accept connections.</exception>
    public async Task<IReadOnlyList<Judgement>> RunAsync(
        IReadOnlyCollection<string> only, Action<Row> progress, CancellationToken stop)
    {
        var visit = new Visit(target, time, stop);
        await using (await visit.ConnectAsync(target.Smtp))
        {
        }

        var wanted = Row.All.Where(row => only.Count == 0 || only.Contains(row.Id)).ToDictionary(row => row.Id);
        var findings = wanted.Values.Where(row => row.Reason.Length > 0)
            .ToDictionary(row => row.Id, row => Finding.NotObservable(row.Reason));
        foreach (var probe in Probes.Where(probe => !probe.IsSlow && wanted.ContainsKey(probe.Id)))
        {
            progress(wanted[probe.Id]);
            findings[probe.Id] = await PlayAsync(probe, visit);
        }

        var waiting = Probes.Where(probe => probe.IsSlow && wanted.ContainsKey(probe.Id)).Select(async probe =>
        {
            progress(wanted[probe.Id]);
            return (probe.Id, Finding: await PlayAsync(probe, visit));
        }).ToArray();
        foreach (var (id, finding) in await Task.WhenAll(waiting))
        {
            findings[id] = finding;
        }

        return [.. wanted.Values.Select(row => new Judgement(row, findings[row.Id]))];
    }

    public static async Task<Finding> PlayAsync(Probe probe, Visit visit)
    {
        try
        {
            return await probe.Play(visit);
        }
        catch (ProbeStoppedException stopped)
        {
            return stopped.Finding;
        }
        catch (UnreachableTargetException unreachable)
        {
            return Finding.Fail(unreachable.Message);
        }
    }
}
