using System.Threading.Tasks.Sources;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// A read that runs on a reader thread. Except for ContinuedRead, the caller continues on the thread pool.
/// </summary>
internal abstract class ReadWork
{
    /// <summary>The wait of the command that has asked for the read.</summary>
    public WaitScope Wait { get; set; }

    /// <summary>Reads, and keeps the result. This may take long.</summary>
    public abstract void Run(Database database);

    /// <summary>Passes the result of <see cref="Run"/> to the caller.</summary>
    public abstract void Complete();

    public abstract void Fail(Exception why);

    protected static Exception Translate(Exception why) =>
        why is SqliteFault ? new StoreUnavailableException(why.Message, why) : why;
}

/// <summary>A read that allocates a task for its result. It is not meant for the per-message path.</summary>
internal sealed class ReadWork<TResult>(Func<Database, TResult> read, CancellationToken cancellationToken) : ReadWork
{
    private readonly TaskCompletionSource<TResult> _completion =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private TResult _result = default!;

    public Task<TResult> Completion => _completion.Task;

    public override void Run(Database database)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _result = read(database);
    }

    public override void Complete() => _completion.TrySetResult(_result);

    public override void Fail(Exception why) => _completion.TrySetException(Translate(why));
}

/// <summary>A read whose caller continues on the thread that <paramref name="run"/> chooses.</summary>
internal sealed class ContinuedRead<TResult>(
    Func<Database, TResult> read, Action<Action> run, CancellationToken cancellationToken) : ReadWork
{
    private readonly TaskCompletionSource<TResult> _completion = new();
    private TResult _result = default!;

    public Task<TResult> Completion => _completion.Task;

    public override void Run(Database database)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _result = read(database);
    }

    public override void Complete() => run(() => _completion.SetResult(_result));

    public override void Fail(Exception why) => ThreadPool.UnsafeQueueUserWorkItem(
        fault => _completion.TrySetException(fault), Translate(why), preferLocal: false);
}

/// <summary>Reads a range of a body. Instances are pooled, so reading a message in pieces allocates nothing.</summary>
internal sealed class BodyRead(BodyReadPool pool) : ReadWork, IValueTaskSource<int>
{
    private ManualResetValueTaskSourceCore<int> _core = new() { RunContinuationsAsynchronously = true };
    private long _mailbox;
    private long _number;
    private long _body;
    private long _offset;
    private int _count;
    private ReadOnlyMemory<MessageEntry> _ahead;
    private Memory<byte> _destination;
    private CancellationToken _cancellationToken;

    public short Version => _core.Version;

    /// <param name="mailbox">0 reads the body without checking that a message refers to it.</param>
    public void Set(
        long mailbox, long number, long body, long offset, Memory<byte> destination,
            CancellationToken cancellationToken)
    {
        _mailbox = mailbox;
        _number = number;
        _body = body;
        _offset = offset;
        _destination = destination;
        _cancellationToken = cancellationToken;
    }

    /// <param name="ahead">The messages to read in full.</param>
    public void Set(
        long mailbox, ReadOnlyMemory<MessageEntry> ahead, Memory<byte> destination, CancellationToken cancellationToken)
    {
        _mailbox = mailbox;
        _ahead = ahead;
        _destination = destination;
        _cancellationToken = cancellationToken;
    }

    public override void Run(Database database)
    {
        _cancellationToken.ThrowIfCancellationRequested();
        if (!_ahead.IsEmpty)
        {
            _count = BodyReader.ReadAhead(database, _mailbox, _ahead.Span, _destination.Span);
            return;
        }

        _count = _mailbox == 0
            ? BodyReader.Read(database, _body, _offset, _destination.Span)
            : BodyReader.ReadMessage(database, _mailbox, _number, _body, _destination.Span);
    }

    public override void Complete() => _core.SetResult(_count);

    public override void Fail(Exception why) => _core.SetException(Translate(why));

    public int GetResult(short token)
    {
        try
        {
            return _core.GetResult(token);
        }
        finally
        {
            _core.Reset();
            _destination = default;
            _ahead = default;
            _cancellationToken = default;
            pool.Return(this);
        }
    }

    public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

    public void OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _core.OnCompleted(continuation, state, token, flags);
}

/// <summary>A pool of body read requests. Those beyond its limit are left to the garbage collector.</summary>
internal sealed class BodyReadPool
{
    private const int FreeMax = 1024;

    private readonly Lock _gate = new();
    private readonly Stack<BodyRead> _free = [];

    public BodyRead Rent()
    {
        lock (_gate)
        {
            if (_free.TryPop(out var read))
            {
                return read;
            }
        }

        return new BodyRead(this);
    }

    public void Return(BodyRead read)
    {
        lock (_gate)
        {
            if (_free.Count < FreeMax)
            {
                _free.Push(read);
            }
        }
    }
}
