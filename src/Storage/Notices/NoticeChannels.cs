using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Notices;

/// <summary>Sends and reads notices as notifications of PostgreSQL, also in the form of version 0.8.0.</summary>
internal static class NoticeChannels
{
    public const string Listen = $"LISTEN {Typed}; LISTEN {OldNames}; LISTEN {OldLimits}";

    private const string Typed = "mailcluster_notices";
    private const string OldNames = "mailcluster_directory";
    private const string OldLimits = "mailcluster_quota";

    /// <summary>The sender of an old notice that repeats typed ones. Only old nodes act on it.</summary>
    private const string Repeated = "+";

    private const string Notify = $"""
        SELECT pg_notify('{Typed}', unnest($1))
        UNION ALL SELECT pg_notify('{OldNames}', unnest($2))
        UNION ALL SELECT pg_notify('{OldLimits}', '{Repeated} ') WHERE $3
        """;

    public static ValueTask<int> SendAsync(
        ISqlSession session, string sender, ImmutableArray<Notice> notices, bool alsoOld)
    {
        string[] typed = [.. NoticeText.Write(notices).Select(text => $"{sender} {text}")];
        var old = alsoOld ? Array.ConvertAll(OldNotices.NamesOf(notices), OldPayloadOf) : [];
        return session.RunAsync(Notify, typed, old, alsoOld && OldNotices.HasLimits(notices));
    }

    /// <summary>Returns nothing for the notices of this sender, which has applied them itself.</summary>
    public static ImmutableArray<Notice> Read(string channel, string payload, string ownSender)
    {
        if (payload.Split(' ', 2) is not [var head, var text])
        {
            return [];
        }

        var sender = head.Split('#')[0];
        if (sender == ownSender || sender == Repeated)
        {
            return [];
        }

        return channel switch
        {
            Typed => NoticeText.Parse(text),
            OldLimits => [OldNotices.Limits],
            _ when sender.Length < head.Length => [OldNotices.Parse(head[sender.Length..])],
            _ => [OldNotices.Parse(text)],
        };
    }

    /// <summary>A topic is sent as part of the sender, with no domain.</summary>
    private static string OldPayloadOf(string name) =>
        OldNotices.IsTopic(name) ? $"{Repeated}{name} " : $"{Repeated} {name}";
}
