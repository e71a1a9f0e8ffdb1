namespace MailCluster.Actors.Runtime;

/// <summary>Immutable settings that a reload of the configuration replaces. Read them once per operation.</summary>
internal sealed class Reloadable<T>(T value)
    where T : class
{
    private volatile T _value = value;

    public T Value
    {
        get => _value;
        set => _value = value;
    }
}
