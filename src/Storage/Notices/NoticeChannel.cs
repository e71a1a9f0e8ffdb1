using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Notices;

/// <summary>Sends and reads notices as notifications of PostgreSQL.</summary>
internal static class NoticeChannel
{
    public const string Listen = $"LISTEN {Name}";

    private const string Name = "mailcluster_notices";

    public static ValueTask<int> SendAsync(ISqlSession session, string sender, ImmutableArray<Notice> notices)
    {
        string[] payloads = [.. NoticeText.Write(notices).Select(text => $"{sender} {text}")];
        return session.RunAsync("SELECT pg_notify($1, unnest($2))", Name, payloads);
    }

    /// <summary>Returns nothing for the notices of this sender, which has applied them itself.</summary>
    public static ImmutableArray<Notice> Read(string payload, string ownSender)
    {
        if (payload.Split(' ', 2) is not [var sender, var text] || sender == ownSender)
        {
            return [];
        }

        return NoticeText.Parse(text);
    }
}
