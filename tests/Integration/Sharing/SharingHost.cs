using System.Net;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>The nodes for the tests of a class. Each test takes users of its own.</summary>
public abstract class SharingHost : IDisposable
{
    protected const int Users = 50;

    private int _taken;

    internal IPEndPoint OwnersImap => OwnersNode.Endpoint("imaps");

    internal IPEndPoint ReadersImap => ReadersNode.Endpoint("imaps");

    internal abstract Node OwnersNode { get; }

    internal abstract Node ReadersNode { get; }

    /// <summary>The path of the self-signed certificate of <see cref="ReadersNode"/>.</summary>
    internal string ReadersCertificate =>
        Path.Combine(Path.GetDirectoryName(ReadersNode.Configuration)!, "data", "tls", "cert.pem");

    private protected Workplace Workplace { get; } = new();

    public void Dispose()
    {
        Dispose(disposing: true);
        GC.SuppressFinalize(this);
    }

    internal int NextUser()
    {
        Assert.True(++_taken <= Users, "There are more tests than users.");
        return _taken;
    }

    /// <summary>Runs a command on the readers' node, whose caches are then current.</summary>
    internal string Admin(params string[] words) => ReadersNode.Admin(words);

    /// <summary>Opens another session of a user on the readers' node.</summary>
    internal ImapUser Again(ImapUser user, string? name = null) =>
        new(ReadersImap, name ?? user.Address, $"pass{user.Address.Split('@')[0][^4..]}");

    /// <summary>Logs in as a user of another tenant.</summary>
    internal ImapUser NewStranger()
    {
        Admin("domain", "add", "other.test", "--tenant", "other");
        Admin("user", "add", "eve@other.test", "--password", "a long secret of eve");
        return new(ReadersImap, "eve@other.test", "a long secret of eve");
    }

    /// <summary>Imports a Maildir++ folder with one message.</summary>
    internal void ImportFolder(string user, string folder)
    {
        foreach (string part in (string[])["cur", "new", $".{folder}/cur", $".{folder}/new"])
        {
            Directory.CreateDirectory(Workplace.File($"{user}/{part}"));
        }

        Workplace.Write($"{user}/.{folder}/cur/1.old:2,S", "Subject: old\n\nhello\n");
        Admin("import", "maildir", Workplace.File(user), "--mailbox", user);
    }

    protected virtual void Dispose(bool disposing) => Workplace.Dispose();
}

public sealed class SharingNode : SharingHost
{
    public SharingNode()
    {
        NodeSettings settings = new(Workplace) { SeedUsers = Users };
        ImapNode.Configure(settings);
        OwnersNode = Node.Start(settings);
    }

    internal override Node OwnersNode { get; }

    internal override Node ReadersNode => OwnersNode;

    protected override void Dispose(bool disposing)
    {
        OwnersNode.Dispose();
        base.Dispose(disposing);
    }
}

public sealed class SharingCluster : SharingHost
{
    private readonly Lazy<NodeCluster> _cluster = new(() => NodeCluster.Start(2, Users, Configure));

    internal override Node OwnersNode => _cluster.Value[1];

    internal override Node ReadersNode => _cluster.Value[2];

    protected override void Dispose(bool disposing)
    {
        if (_cluster.IsValueCreated)
        {
            _cluster.Value.Dispose();
        }

        base.Dispose(disposing);
    }

    private static void Configure(NodeSettings settings)
    {
        settings.IsOfFixture = true;
        ImapNode.Configure(settings);
    }
}
