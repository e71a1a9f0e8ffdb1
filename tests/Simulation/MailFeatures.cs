using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Simulation.Store;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation;

/// <summary>
/// The Sieve scripts, the archive and the held mailbox of a run. Redirected and archived copies go to two mailboxes
/// that get no other mail, so each mailbox is due at most one copy of a message.
/// </summary>
internal sealed class MailFeatures
{
    private const string Domain = "example.test";

    private readonly World _world;
    private readonly ListedDirectory _directory = new();
    private readonly Dictionary<MailboxId, string> _addresses = [];
    private readonly Dictionary<MailboxId, string> _scripts = [];
    private readonly TimeSpan _holdTime;

    /// <param name="all">The clients' mailboxes, followed by those two.</param>
    public MailFeatures(World world, ImmutableArray<MailboxId> all, Chance chance)
    {
        (_world, RedirectTarget) = (world, all[^2]);
        _directory.AddDomain(Domain);
        foreach (var mailbox in all)
        {
            _addresses[mailbox] = _directory.Put(AddressOf(mailbox).Split('@')[0], Domain).Address;
            _directory.Change(AddressOf(mailbox), user => user with { Id = new(mailbox.Value) });
        }

        // An archive sends all mail through the spool, so most runs have none.
        Archive = chance.OneIn(5) ? all[^1] : null;
        Held = chance.OneIn(3) ? chance.Of(all) : null;
        _holdTime = chance.Milliseconds(2000, 8000);
        if (chance.OneIn(2))
        {
            (Flagging, Redirecting) = (all[0], all[1]);
            _scripts[all[0]] = """require "imap4flags"; if exists "Subject" { addflag "\\Flagged"; }""";
            _scripts[all[1]] = $"""require "copy"; redirect :copy "{AddressOf(RedirectTarget)}";""";
        }
    }

    /// <summary>The mailbox whose script can run before the commit.</summary>
    public MailboxId? Flagging { get; }

    /// <summary>The mailbox whose script needs the spool.</summary>
    public MailboxId? Redirecting { get; }

    public MailboxId RedirectTarget { get; }

    public MailboxId? Archive { get; }

    /// <summary>The mailbox that takes no deliveries now.</summary>
    public MailboxId? Held { get; private set; }

    public static string AddressOf(MailboxId mailbox) => FormattableString.Invariant($"user{mailbox.Value}@{Domain}");

    /// <summary>Returns all mailboxes that must get a message for these recipients.</summary>
    public ImmutableArray<MailboxId> CopiesOf(ImmutableArray<MailboxId> to)
    {
        to = to.Any(mailbox => mailbox == Redirecting) ? to.Add(RedirectTarget) : to;
        return Archive is { } archive ? to.Add(archive) : to;
    }

    /// <summary>Returns one node's view, which it reads over its own connections.</summary>
    public SimulatedSettings SettingsOf(NodeStore store, TimeProvider time) => new(time)
    {
        Query = () => store.ReadAsync(static () => true).AsTask(),
        Directory = _directory,
        Addresses = _world.Planted == Planted.NoDeliveryFields ? [] : _addresses,
        Scripts = _world.Planted == Planted.NoScripts ? [] : _scripts,
        Archive = Archive is { } archive && _world.Planted != Planted.NoArchive
            ? new(new TenantId(1), AddressOf(archive), IsRemote: false, Domain) : null,
        Held = () => _world.Planted == Planted.IgnoredHold ? null : Held,
    };

    public async Task EndHoldAsync()
    {
        await _world.WaitAsync(_holdTime);
        Held = null;
        _world.Nodes.ForEach(static node => node.Parts?.Settings?.Cache.Clear());
    }

    /// <summary>Checks a delivered copy at its commit.</summary>
    public void Check(StoreOperation.InsertMessage copy, string text, bool isFromSpool)
    {
        var address = AddressOf(copy.Mailbox);
        if (!text.StartsWith($"Delivered-To: {address}\r\nX-Original-To: {address}\r\n", StringComparison.Ordinal)
            || text.AsSpan().Count("X-Original-To") != 1 || copy.Octets != text.Length)
        {
            throw new InvariantBrokenException("I14", $"{copy} has the wrong delivery fields or size: {text}");
        }

        if (copy.Flags.HasFlag(MessageAttributes.Flagged) != (copy.Mailbox == Flagging))
        {
            throw new InvariantBrokenException("Sieve", $"{copy} has other flags than its script sets.");
        }

        if (copy.Mailbox == Held)
        {
            throw new InvariantBrokenException("hold", $"{copy} was delivered while its mailbox is held.");
        }

        var kind = copy.Mailbox == Archive ? "archive" : copy.Mailbox == RedirectTarget ? "redirected"
            : copy.Mailbox == Flagging ? "flagged" : "plain";
        _world.Count($"{kind} {(isFromSpool ? "from the spool" : "directly")}");
    }
}
