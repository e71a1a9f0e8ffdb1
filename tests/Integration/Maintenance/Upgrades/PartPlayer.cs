using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing.Recorded;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>Runs the nodes and the remote hosts for one part of the recorded script, and passes its calls on.</summary>
internal sealed class PartPlayer : IDisposable
{
    private const string OnStore = " on the store of ";
    private const string WithObjects = " with an object store";
    private const string WithImports = " with Import.Enabled";
    private const string WithoutRetries = " without retries";
    private const string OldServerName = "mx.old.test";

    private readonly Workplace _workplace = new();
    private readonly Workplace _oldWorkplace = new();
    private readonly OtherHosts _hosts = new();
    private readonly NodeSettings _settings;
    private readonly bool _isRecording;
    private CallPlayer? _player;
    private CallPlayer? _oldPlayer;

    public PartPlayer(string part, string program, bool isRecording)
    {
        _isRecording = isRecording;
        _hosts.Listen(Relay);
        _hosts.AddHost("down.test");
        _hosts.Dns.Add(OldServerName, "127.0.0.1");
        _hosts.Dns.AddPointer("127.0.0.1", OldServerName);
        _settings = new(_workplace) { Program = program };
        UpgradeWitness.Configure(_settings, _hosts);
        if (part.Split(OnStore) is [_, var version])
        {
            StoredDataTests.Unpack(version, "sqlite", _workplace.DataDirectory);
            _settings.SeedUsers = 0;
        }

        if (part.EndsWith(WithObjects, StringComparison.Ordinal))
        {
            string objects = Directory.CreateDirectory(_workplace.File("objects")).FullName;
            _settings.Root["Store"]!["Objects"] = new JsonObject { ["Directory"] = objects };
        }

        if (part.EndsWith(WithImports, StringComparison.Ordinal))
        {
            _settings.Root["Import"] = new JsonObject { ["Enabled"] = true };
        }

        if (part.EndsWith(WithoutRetries, StringComparison.Ordinal))
        {
            _settings.Root["Outbound"]!["RetryAfter"] = "01:00:00";
            _settings.Root["Outbound"]!["MaxRetryAfter"] = "01:00:00";
        }
    }

    private IPEndPoint Relay => new(IPAddress.Loopback, _hosts.Port);

    private CallPlayer Player => _player ??= Start(_settings);

    private CallPlayer OldPlayer => _oldPlayer ??= StartOldServer();

    public CallResult Play(ScriptCall call)
    {
        CallLine line = CallLine.Parse(call.Text);
        return line switch
        {
            { IsForOldServer: true } => OldPlayer.Play(call),
            { Kind: "stopped" } => PlayWhileStopped(call),
            { Kind: "txt" } => Publish(call, line.Text),
            _ => Player.Play(call),
        };
    }

    public void Dispose()
    {
        _player?.Node.Dispose();
        _oldPlayer?.Node.Dispose();
        _hosts.Dispose();
        _workplace.Dispose();
        _oldWorkplace.Dispose();
    }

    private CallPlayer Start(NodeSettings settings) =>
        new(Node.Start(settings), settings) { IsRecording = _isRecording, Variables = { ["RELAY"] = $"{Relay}" } };

    private CallPlayer StartOldServer()
    {
        Player.Variables["OLDFILES"] = _oldWorkplace.Folder;
        NodeSettings settings = new(_oldWorkplace) { Program = _settings.Program, SeedUsers = 0 };
        UpgradeWitness.Configure(settings, _hosts);
        settings.Root["Node"]!["Name"] = OldServerName;
        CallPlayer old = Start(settings);
        Player.Variables["OLDURL"] = $"{old.Node.Http}";
        return old;
    }

    private CallResult PlayWhileStopped(ScriptCall call)
    {
        Player.Node.Stop();
        CallResult result = Player.Play(call);
        Player.Node.Dispose();
        Player.Node = Node.Start(_settings);
        return result;
    }

    private CallResult Publish(ScriptCall call, string record)
    {
        string[] parts = Player.Expand(record).Split(' ', 2);
        _hosts.Dns.AddText(parts[0], parts[1]);
        return new(call.Name, 0, []);
    }
}
