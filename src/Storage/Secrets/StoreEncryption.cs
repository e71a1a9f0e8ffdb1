using MailCluster.Actors.Jobs;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Secrets;

/// <summary>
/// Checks a node's master key against its store, gives the data key to the <see cref="SecretProtector"/>, and encrypts
/// the secrets that are still plain. In a cluster, encryption starts only when every running node has the key.
/// </summary>
/// <param name="clusterNode">This node's name in the cluster, or null for a single node.</param>
internal sealed partial class StoreEncryption(
    ISqlEngine engine, SecretProtector protector, string? clusterNode, TimeProvider time, ILogger log)
{
    private const string IfLost =
        "If the key is lost, \"mailcluster master-key discard\" deletes the encrypted secrets so that mail runs "
        + "again. See docs/master-key.md.";

    /// <summary>A node without the key may be stopped and never restarted, which sends no notice.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);

    private readonly DataKeyStore _store = new(engine, time);
    private DataKey? _key;
    private bool _isDone;
    private volatile string? _waitingFor;

    /// <summary>A warning for the readiness report, or null.</summary>
    public string? Warning => protector.Problem ?? (_waitingFor is { } nodes
        ? $"secrets are not encrypted yet, because these nodes run without the master key: {nodes}" : null);

    /// <summary>Reads the master key, and the data key if the store has one.</summary>
    /// <exception cref="StoreOpenException">A node could not start with this file. The message says why.</exception>
    public static (MasterKey? Master, DataKey? Data) Check(DataKeyState state, string? keyFile)
    {
        var needs = $"The store's secrets are encrypted with the master key {state.MasterKeyIds}";
        MasterKey master;
        try
        {
            if (keyFile is null)
            {
                return state.IsActive ? throw new StoreOpenException("Store.MasterKeyFile is not set.") : (null, null);
            }

            master = MasterKey.Read(keyFile);
        }
        catch (StoreOpenException unreadable)
        {
            throw new StoreOpenException(
                state.Copies.IsEmpty
                    ? $"{unreadable.Message} Copy it from another node, create one with \"mailcluster master-key "
                        + "create\", or remove Store.MasterKeyFile."
                    : $"{unreadable.Message} {needs}. Copy its file from another node or from where you keep it, and "
                        + $"name it in Store.MasterKeyFile. {IfLost}",
                unreadable);
        }

        return state.Copies.IsEmpty ? (master, null) : (master, state.Unwrap(master) ?? throw new StoreOpenException(
            state.Copies.Any(copy => copy.MasterKeyId == master.Id)
                ? $"The store's data key is damaged, although the master key is right. Restore a backup. {IfLost}"
                : $"The master key in {Path.GetFullPath(keyFile)} is the wrong one: its id is {master.Id}. {needs}, "
                    + $"and all nodes need that key. {IfLost}"));
    }

    /// <summary>Runs before the node serves clients. With a new key, it encrypts the existing secrets.</summary>
    /// <exception cref="StoreOpenException">The key is missing or wrong.</exception>
    public async Task OpenAsync(string? keyFile, CancellationToken cancellationToken)
    {
        var state = await _store.ReadAsync(cancellationToken).ConfigureAwait(false);
        if (state is { IsActive: false, Copies.IsEmpty: false })
        {
            // Either the node that turns encryption on sees this one in the node table, or this one sees its commit.
            state = await _store.ReadLockedAsync(cancellationToken).ConfigureAwait(false);
        }

        (var master, _key) = Check(state, keyFile);
        if (master is null)
        {
            protector.KeyMissed += () => KeyMissed(log);
            return;
        }

        if (_key is null)
        {
            state = await _store.CreateAsync(master, cancellationToken).ConfigureAwait(false);
            _key = Check(state, keyFile).Data!;
        }

        protector.DamageFound += () => DamageFound(log);
        protector.Use(_key, state.IsActive);
        if (!state.IsActive)
        {
            await TryEncryptAsync(_key, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// The job waits until all nodes have the key, and encrypts whatever is still plain. This also completes the work
    /// of a node that crashed halfway.
    /// </summary>
    public Job CreateJob() =>
        new("secret-encryption", JobScope.Node, Job.IdleInterval, StepAsync) { Trigger = JobTrigger.Settings };

    private async Task<JobStep> StepAsync(string position, CancellationToken cancellationToken)
    {
        if (_key is not null && !_isDone)
        {
            await TryEncryptAsync(_key, cancellationToken).ConfigureAwait(false);
            return JobStep.DoneFor(CheckInterval);
        }

        // Encryption does not wait for a node that is paused or cut off. Such a node must find out when it returns, or
        // it would store new secrets unencrypted. A reconnection wakes this job.
        if (_key is null && protector.Problem is null
            && (await _store.ReadAsync(cancellationToken).ConfigureAwait(false)).IsActive)
        {
            protector.MissKey();
        }

        return JobStep.Done;
    }

    private async Task TryEncryptAsync(DataKey key, CancellationToken cancellationToken)
    {
        if (!protector.Encrypts)
        {
            var waiting = await _store.ActivateAsync(clusterNode, cancellationToken).ConfigureAwait(false);
            var (before, now) = (_waitingFor, waiting.IsEmpty ? null : string.Join(", ", waiting));
            _waitingFor = now;
            if (now is not null)
            {
                if (now != before)
                {
                    Waiting(log, now);
                }

                return;
            }

            protector.Use(key, encrypts: true);
        }

        if (await SecretRows.EncryptAsync(engine, key, cancellationToken).ConfigureAwait(false) is > 0 and var count)
        {
            Encrypted(log, count);
        }

        _isDone = true;
    }

    [LoggerMessage(4100, LogLevel.Information, "Encrypted {Count} existing secrets under the master key.")]
    private static partial void Encrypted(ILogger log, long count);

    [LoggerMessage(
        4101, LogLevel.Information, "Secrets will be encrypted once these nodes have the master key too: {Nodes}")]
    private static partial void Waiting(ILogger log, string nodes);

    [LoggerMessage(
        4102, LogLevel.Error,
        "Another node has encrypted the store's secrets, and this node has no master key. Mail that it has to sign is "
        + "deferred, and so are logins with sealed passwords. Set Store.MasterKeyFile and restart this node.")]
    private static partial void KeyMissed(ILogger log);

    [LoggerMessage(
        4103, LogLevel.Error,
        "A sealed password is damaged or comes from another store. Its owner's logins get a temporary error until a "
        + "new password is set. Further cases are not logged.")]
    private static partial void DamageFound(ILogger log);
}
