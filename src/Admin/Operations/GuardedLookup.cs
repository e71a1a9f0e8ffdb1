namespace MailCluster.Admin.Operations;

/// <summary>
/// Runs an operation on one tenant, domain or user. It refuses a missing permission first, then an invalid request, and
/// then a missing object. A caller without the permission therefore cannot learn whether the object exists.
/// </summary>
/// <param name="refusal">The result of the checks so far.</param>
/// <param name="kind">The word for the object in "There is no user ann@example.test."</param>
/// <param name="admit">A check of the caller's rights that needs the object.</param>
internal sealed class GuardedLookup<T>(
    Refusal? refusal, string kind, string name, Func<ValueTask<T?>> find, Func<T, ValueTask<Refusal?>>? admit = null)
    where T : class
{
    /// <summary>Adds a check of the request, which runs before the lookup.</summary>
    public GuardedLookup<T> Validate(Func<Refusal?> check) => new(refusal ?? check(), kind, name, find, admit);

    public async Task<Outcome<TResult>> RunAsync<TResult>(Func<T, Task<Outcome<TResult>>> operation)
        where TResult : class
    {
        if (refusal is not null)
        {
            return refusal;
        }

        if (await find() is not { } found)
        {
            return Refusal.NotFound(kind, name);
        }

        if (await AdmitAsync(found) is { } denied)
        {
            return denied;
        }

        return await operation(found);
    }

    public async Task<Refusal?> RunAsync(Func<T, Task<Refusal?>> operation)
    {
        if (refusal is not null)
        {
            return refusal;
        }

        if (await find() is not { } found)
        {
            return Refusal.NotFound(kind, name);
        }

        if (await AdmitAsync(found) is { } denied)
        {
            return denied;
        }

        return await operation(found);
    }

    /// <summary>Runs an operation that needs nothing but the object.</summary>
    public Task<Outcome<TResult>> SelectAsync<TResult>(Func<T, TResult> view)
        where TResult : class => RunAsync(found => Task.FromResult<Outcome<TResult>>(view(found)));

    private ValueTask<Refusal?> AdmitAsync(T found) => admit is null ? default : admit(found);
}
