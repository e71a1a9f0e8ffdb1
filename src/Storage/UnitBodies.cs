using MailCluster.Actors.Storage;

namespace MailCluster.Storage;

/// <summary>
/// Which bodies a write batch inserts and which it refers to, collected in one pass over its operations. A writer
/// reuses one instance for all write batches.
/// </summary>
internal sealed class UnitBodies
{
    /// <summary>Clearing a set takes time in proportion to its capacity, so a larger one is replaced.</summary>
    private const int CapacityKept = 64;

    private HashSet<long> _inserted = [];
    private HashSet<long> _referenced = [];

    /// <summary>
    /// The body that the write batch moves from its single spool row into mailboxes. That row keeps the body from being
    /// swept until the commit. 0 if the write batch does anything else.
    /// </summary>
    public long TakenFromSpool { get; private set; }

    public bool IsInserted(long body) => _inserted.Contains(body);

    /// <summary>Whether a message, copy or spool row that the write batch inserts refers to the body.</summary>
    public bool IsReferenced(long body) => _referenced.Contains(body);

    public void Read(IReadOnlyList<StoreOperation> operations)
    {
        Clear(ref _inserted);
        Clear(ref _referenced);
        var takes = 0;
        for (var index = 0; index < operations.Count; index++)
        {
            switch (operations[index])
            {
                case StoreOperation.InsertBody body:
                    _inserted.Add(body.Body.Value);
                    break;
                case StoreOperation.InsertCopyBody copy:
                    _inserted.Add(copy.Body.Value);
                    _referenced.Add(copy.Source.Value);
                    break;
                case StoreOperation.InsertMessage message:
                    _referenced.Add(message.Body.Value);
                    break;
                case StoreOperation.InsertSpool spooled:
                    _referenced.Add(spooled.Row.Body.Value);
                    break;
                case StoreOperation.TakeSpooled:
                    takes++;
                    break;
            }
        }

        TakenFromSpool = takes == 1 ? OnlyStoredBody(operations) : 0;
    }

    private static void Clear(ref HashSet<long> bodies)
    {
        if (bodies.Count > CapacityKept)
        {
            bodies = [];
        }
        else
        {
            bodies.Clear();
        }
    }

    /// <summary>
    /// Returns the one already stored body that the write batch's messages use, or 0 if they use none or several.
    /// </summary>
    private long OnlyStoredBody(IReadOnlyList<StoreOperation> operations)
    {
        var body = 0L;
        for (var index = 0; index < operations.Count; index++)
        {
            var used = (operations[index] as StoreOperation.InsertMessage)?.Body
                ?? (operations[index] as StoreOperation.InsertCopyBody)?.Source;
            if (used?.Value is { } stored && !IsInserted(stored))
            {
                if (body != 0 && body != stored)
                {
                    return 0;
                }

                body = stored;
            }
        }

        return body;
    }
}
