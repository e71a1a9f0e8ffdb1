using System.Diagnostics.Metrics;
using MailCluster.Actors;
using MailCluster.Shared.Sending;

namespace MailCluster.Admin.Access.Recovery;

internal sealed class RecoveryMetrics(IMeterFactory meters)
{
    private static readonly string[] s_kinds = ["reset", "confirmation", "invitation", "change", "storage"];

    private readonly Counter<long> _mail = meters.Create("MailCluster").CreateCounter<long>(
        "mailcluster.account.mail", "{message}",
        "Invitations and mail for recovery addresses, by kind and by whether a limit has stopped them.")
        .WithSeries(("kind", s_kinds), ("result", ["queued", "limited"]));

    public void Count(AccountMailKind kind, bool isQueued) =>
        _mail.Add(1, new("kind", s_kinds[(int)kind]), new("result", isQueued ? "queued" : "limited"));
}
