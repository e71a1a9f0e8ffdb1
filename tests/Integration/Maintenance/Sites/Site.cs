using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Maintenance.Sites;

/// <summary>A database server, a bucket and one node, which an operator handles with the manual's commands.</summary>
internal sealed partial class Site : IDisposable
{
    private const string IsAllPacked = """
        SELECT count(*) = 0 FROM message m LEFT JOIN body_tail t ON t.body = m.body
        WHERE NOT EXISTS (SELECT FROM packed_body p WHERE p.body = coalesce(t.source, m.body))
        """;

    private readonly Workplace _workplace = new();
    private Node? _node;

    public Site(string name, string masterKey)
    {
        Assert.SkipWhen(S3Server.Missing is not null, S3Server.Missing ?? "");
        S3 = new();
        Machine = new();
        foreach (string bucket in (string[])["mail", "mail-deleted"])
        {
            S3.Run("bucket", "create", bucket);
            S3.Run("bucket", "allow", "--read", "--write", bucket, "--key", S3.AccessKey);
        }

        string link = $"127.0.0.1:{FreePort.Reserve()}";
        Settings = new(_workplace) { SeedUsers = 0 };
        ImapNode.Configure(Settings);
        Settings.Root[nameof(Node)]!["Name"] = $"{name}.example.test";
        Settings.Root["Cluster"] = new JsonObject { ["Endpoint"] = link };
        Settings.Root["Store"] = new JsonObject
        {
            ["Kind"] = "PostgreSql",
            ["ConnectionString"] = Machine.Server.ConnectionTo("mailcluster"),
            ["MasterKeyFile"] = _workplace.Write("master.key", masterKey),
            [nameof(Objects)] = new JsonObject
            {
                ["Endpoint"] = S3.Endpoint,
                ["Bucket"] = "mail",
                ["Region"] = S3Server.Region,
                ["CredentialsFile"] = S3.CredentialsFile,
                ["Timeout"] = "00:00:30",
                ["CacheSize"] = 0,
                ["PackAfter"] = "00:00:01",
            },
        };
    }

    public S3Server S3 { get; }

    public DatabaseMachine Machine { get; }

    public NodeSettings Settings { get; }

    /// <summary>The section Store.Objects of the settings.</summary>
    public JsonObject Objects => Settings.Root["Store"]![nameof(Objects)]!.AsObject();

    public Node Node => _node ?? throw new InvalidOperationException("The node does not run.");

    /// <summary>Creates the role and the database as postgresql.md does, and starts the node.</summary>
    public void Install(int users)
    {
        Play(ManualBlock.Find("postgresql.md", "PostgreSQL", "createuser"));
        Settings.SeedUsers = users;
        StartNode();
        Settings.SeedUsers = 0;
    }

    public void StartNode() => _node = Node.Start(Settings);

    public void StopNode()
    {
        if (_node is { HasExited: false })
        {
            Assert.Equal(0, _node.Stop());
        }

        _node?.Dispose();
        _node = null;
    }

    /// <summary>Runs a block of the manual, and returns its output. This class stands in for systemd.</summary>
    /// <param name="named">The site whose database server the block names, if it is not this one.</param>
    public string Play(string block, Site? named = null)
    {
        StringBuilder output = new();
        foreach (string part in OwnCommand().Split(Machine.Localize(block, (named ?? this).Machine)))
        {
            if (part.StartsWith("sudo systemctl ", StringComparison.Ordinal))
            {
                ControlService(part["sudo systemctl ".Length..]);
            }
            else if (part.StartsWith("mailcluster ", StringComparison.Ordinal))
            {
                output.Append(RunCommand(part));
            }
            else if (!string.IsNullOrWhiteSpace(part))
            {
                output.Append(Machine.Run(part));
            }
        }

        return output.ToString();
    }

    /// <summary>Restores the only tenant from mail.dump in the machine's home, as backup.md does.</summary>
    public void RestoreTenantFromDump()
    {
        string tenant = (string)Machine.Query("SELECT t.name FROM tenant t JOIN domain d ON d.tenant = t.id")!;
        string block = ManualBlock.Find("backup.md", "Restore one tenant or mailbox", "createdb");
        Play(block.Replace("Example Ltd", tenant, StringComparison.Ordinal));
    }

    /// <summary>Waits until the query returns true.</summary>
    public void WaitFor(string query, string what) => Until.True(
        () => Machine.Query(query) is true, what, TimeSpan.FromMinutes(3),
        state: () => _node?.LogForFailure() ?? "");

    public void WaitUntilPacked() => WaitFor(IsAllPacked, "all mail is packed");

    public void Dispose()
    {
        _node?.Dispose();
        Machine.Dispose();
        S3.Dispose();
        _workplace.Dispose();
    }

    [GeneratedRegex(@"^((?:sudo systemctl|mailcluster) .*)\n", RegexOptions.Multiline)]
    private static partial Regex OwnCommand();

    [GeneratedRegex(@"'[^']*'|\S+")]
    private static partial Regex Word();

    private void ControlService(string command)
    {
        switch (command)
        {
            case "stop postgresql":
                Machine.Server.Stop();
                break;
            case "start postgresql":
                Assert.True(Machine.TryStart());
                break;
            case "restart postgresql":
                Machine.Server.Stop();
                Assert.True(Machine.TryStart());
                break;
            case "enable --now mailcluster":
                StartNode();
                break;
            default:
                Assert.Equal("disable --now mailcluster", command);
                StopNode();
                break;
        }
    }

    private string RunCommand(string command)
    {
        string[] words = [.. Word().Matches(command).Skip(1).Select(word => word.Value.Trim('\''))];
        return words switch
        {
            ["store", "accept-restore", "--config", _] => AcceptRestore(),

            // An audit that finds a loss exits with 1.
            ["store", "audit", ..] => AdminCommand.Try(Node, words).Output,
            _ => Node.Admin(words),
        };
    }

    private string AcceptRestore()
    {
        ToolResult result = new(1, "");
        Until.True(IsOver, "the leases of the old nodes have expired");
        Assert.True(result.ExitCode == 0, result.Output);
        return result.Output;

        bool IsOver()
        {
            string configuration = Settings.WriteConfiguration();
            result = Tool.Try(Programs.MailCluster, null, "store", "accept-restore", "--config", configuration);
            return !result.Output.Contains("still running", StringComparison.Ordinal);
        }
    }
}
