using System.Collections.Concurrent;
using Xunit;

namespace MailCluster.Harness;

/// <summary>
/// Watches the state of a fixture that all its tests see. The test that leaves it changed fails, instead of a later
/// test that happens to depend on it.
/// </summary>
public sealed class SharedState : IDisposable
{
    private static readonly ConcurrentDictionary<SharedState, bool> Watched = new();

    /// <summary>The tests of one collection run one at a time, and only they can use its fixtures.</summary>
    private readonly string? _collection = TestContext.Current.TestCollection?.UniqueID;

    private readonly Func<Task<string[]>> _describe;
    private string[]? _expected;

    /// <param name="describe">
    /// Returns the state as lines. It is first called before the next test, or by <see cref="RememberAsync"/>.
    /// </param>
    public SharedState(Func<Task<string[]>> describe)
    {
        _describe = describe;
        Watched[this] = true;
    }

    /// <summary>Runs after each test. It removes what many tests leave behind in passing.</summary>
    public Func<Task> CleanUp { get; init; } = static () => Task.CompletedTask;

    private static IEnumerable<SharedState> OfCurrentTest =>
        Watched.Keys.Where(state => state._collection == TestContext.Current.TestCollection?.UniqueID);

    /// <summary>Takes the present state as the one that tests must leave, unless that is known already.</summary>
    public async Task RememberAsync() => _expected ??= await _describe();

    public void Dispose() => Watched.TryRemove(this, out _);

    internal static async ValueTask BeginTestAsync()
    {
        foreach (var state in OfCurrentTest)
        {
            await state.RememberAsync();
        }
    }

    internal static async ValueTask EndTestAsync()
    {
        List<string> changes = [];
        foreach (var state in OfCurrentTest)
        {
            await state.CleanUp();
            var actual = await state._describe();
            var expected = state._expected ?? actual;
            changes.AddRange(actual.Except(expected).Select(static line => $"added: {line}"));
            changes.AddRange(expected.Except(actual).Select(static line => $"removed: {line}"));
            state._expected = actual;
        }

        if (changes.Count > 0)
        {
            throw new InvalidOperationException(
                "The test has changed state that the other tests of its fixture share. Undo the change, or give the "
                + $"test a node of its own.\n{string.Join('\n', changes)}");
        }
    }
}
