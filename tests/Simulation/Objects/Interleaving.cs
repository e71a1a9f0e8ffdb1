namespace MailCluster.Simulation.Objects;

/// <summary>
/// Holds every database transaction and object store request until the run picks it. Its caller then continues on the
/// same thread up to its next request.
/// </summary>
internal sealed class Interleaving(Chance chance)
{
    private readonly List<(object Owner, Action Run, Action? Late)> _waiting = [];
    private readonly List<Action> _late = [];

    public bool IsIdle => _waiting.Count == 0;

    /// <param name="outlivesCrash">The request is on its way, and may take effect long after its sender died.</param>
    public Task<T> RequestAsync<T>(object owner, Func<T> effect, bool outlivesCrash = false)
    {
        var done = new TaskCompletionSource<T>();
        _waiting.Add((owner, () => done.SetResult(effect()), outlivesCrash ? () => effect() : null));
        return done.Task;
    }

    public void Step()
    {
        if (!IsIdle)
        {
            Take(_waiting).Run();
        }
    }

    /// <summary>Kills the owner's processes. None of them ever continues.</summary>
    public void Crash(object owner)
    {
        _late.AddRange(_waiting.Where(each => each.Owner == owner).Select(static each => each.Late).OfType<Action>());
        _waiting.RemoveAll(each => each.Owner == owner);
    }

    /// <summary>Applies one request of a dead process. Returns false if there is none.</summary>
    public bool ArriveLate()
    {
        if (_late.Count == 0)
        {
            return false;
        }

        Take(_late)();
        return true;
    }

    private T Take<T>(List<T> list)
    {
        var index = chance.Below(list.Count);
        var taken = list[index];
        list.RemoveAt(index);
        return taken;
    }
}
