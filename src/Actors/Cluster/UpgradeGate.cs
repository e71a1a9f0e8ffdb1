namespace MailCluster.Actors.Cluster;

/// <summary>
/// Tells every feature whether it may write what the previous release cannot handle (invariant I17). The gate opens
/// when the upgrade is finished, and never closes again.
/// </summary>
/// <param name="readIsFinished">Reads the state from the store.</param>
internal sealed class UpgradeGate(Func<CancellationToken, ValueTask<bool>> readIsFinished)
{
    public const string FinishCommand = "mailcluster upgrade finish";

    private volatile bool _isOpen;

    /// <summary>Needs no query. It turns true a moment after another node has finished the upgrade.</summary>
    public bool IsOpen => _isOpen;

    /// <summary>Reads the store while the gate is closed, so it sees a finish by any node at once.</summary>
    public async ValueTask<bool> IsOpenAsync(CancellationToken cancellationToken)
    {
        if (!_isOpen && await readIsFinished(cancellationToken))
        {
            _isOpen = true;
        }

        return _isOpen;
    }

    /// <summary>Returns why a feature is refused, or null. Never refuse what the previous release accepted.</summary>
    /// <param name="feature">The subject of a sentence, such as "Local routing".</param>
    public async ValueTask<string?> FindRefusalAsync(string feature, CancellationToken cancellationToken)
    {
        if (await IsOpenAsync(cancellationToken))
        {
            return null;
        }

        return $"{feature} is not available until the upgrade is finished, because the previous version cannot handle "
            + $"it. The host's administrator can run \"{FinishCommand}\".";
    }
}
