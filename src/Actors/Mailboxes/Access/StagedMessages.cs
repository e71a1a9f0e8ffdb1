using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Access;

/// <summary>A message that a client has uploaded, and that is in no folder yet.</summary>
internal interface IStagedMessage : IDisposable
{
    BodyId Body { get; }

    ReadOnlyMemory<byte> Head { get; }

    long StoredOctets { get; }

    int Chunks { get; }

    /// <summary>Keeps the head's buffer out of its pool, because a commit may still read it.</summary>
    void LeaveHead();

    /// <summary>Deletes the staged chunks.</summary>
    void Discard();
}

/// <summary>The messages of one append, from their arrival until they are committed or dropped.</summary>
internal sealed class StagedMessages(IBodyStore store)
{
    private readonly List<IStagedMessage> _messages = [];

    public int Count => _messages.Count;

    public void Add(IStagedMessage message) => _messages.Add(message);

    /// <summary>Hands the remaining messages back to whoever added them, who must then discard them.</summary>
    public void Forget() => _messages.Clear();

    /// <summary>Returns whether the change appends these messages, and does not copy stored ones.</summary>
    public bool AreIn(MailboxChange.Put put) =>
        put.Messages is [var first, ..] && first.Body == _messages.FirstOrDefault()?.Body;

    /// <summary>Finishes staging, and returns the operations that commit the bodies.</summary>
    /// <exception cref="StoreUnavailableException">A message could not be staged.</exception>
    public async ValueTask<ImmutableArray<StoreOperation.InsertBody>> FinishAsync()
    {
        ImmutableArray<StoreOperation.InsertBody> bodies =
        [
            .. _messages.Select(static message => new StoreOperation.InsertBody(
                message.Body, message.Head, message.StoredOctets, message.Chunks)),
        ];
        foreach (var body in bodies)
        {
            if (!await store.FinishStagingAsync(body.Body, body.Head))
            {
                throw new StoreUnavailableException("An appended message could not be staged.");
            }
        }

        return bodies;
    }

    /// <summary>Call it with the outcome of the change that was to commit the messages.</summary>
    public void Settle(ChangeOutcome outcome)
    {
        if (outcome == ChangeOutcome.Unknown)
        {
            foreach (var message in _messages)
            {
                message.LeaveHead();
            }
        }
        else if (outcome == ChangeOutcome.Done)
        {
            Release();
        }
    }

    public void Drop()
    {
        foreach (var message in _messages)
        {
            message.Discard();
        }

        Release();
    }

    private void Release()
    {
        foreach (var message in _messages)
        {
            message.Dispose();
        }

        _messages.Clear();
    }
}
