namespace MailCluster.LoadTest.Measuring;

/// <summary>Collects the events of a run, such as a killed node. Any thread may add one.</summary>
internal sealed class RunEvents(TimeProvider time, Action<string>? happened)
{
    /// <summary>Further events are passed to the callback, but are not kept for the report.</summary>
    private const int KeptMax = 200;

    private readonly Lock _lock = new();
    private readonly List<(double At, string Text)> _kept = [];
    private long _begun;

    /// <summary>The events with their seconds since the start. Read them only after the run.</summary>
    public IReadOnlyList<(double At, string Text)> Kept => _kept;

    public DateTimeOffset Started { get; private set; } = time.GetUtcNow();

    public void Start()
    {
        _begun = time.GetTimestamp();
        Started = time.GetUtcNow();
    }

    public void Add(string text)
    {
        lock (_lock)
        {
            if (_kept.Count < KeptMax)
            {
                _kept.Add((time.GetElapsedTime(_begun).TotalSeconds, text));
            }

            happened?.Invoke(text);
        }
    }
}
