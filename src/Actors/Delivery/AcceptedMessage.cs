using System.Collections.Immutable;
using System.Diagnostics;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Delivery;

/// <summary>A message that has been received whole, with its trace headers, and waits for its commit.</summary>
/// <param name="Head">All of it up to <see cref="BodyLayout.HeadOctetsMax"/>. Not to be touched before the
/// verdict.</param>
/// <param name="Octets">Size of head and chunks together.</param>
/// <param name="Chunks">Number of chunks staged before, with <see cref="BodyStaging"/>.</param>
/// <param name="WireOctets">Size as RETR would send it before dot-stuffing, every line ended by CRLF.</param>
/// <param name="Envelope">At least one recipient.</param>
/// <param name="Source">The client's address, for the message trace.</param>
public sealed record AcceptedMessage(
    BodyId Body,
    ReadOnlyMemory<byte> Head,
    long Octets,
    int Chunks,
    uint WireOctets,
    SmtpTransaction Envelope,
    MessageTraits Traits = MessageTraits.None,
    string Source = "")
{
    /// <summary>The span that the delivery belongs to; default: none.</summary>
    public ActivityContext Span { get; init; }

    /// <summary>What the unit that accepts the message stores of it, once for all mailboxes.</summary>
    public StoreOperation.InsertBody Content() => new(Body, Head, Octets, Chunks);

    /// <summary>Some recipient leads to a host elsewhere.</summary>
    public bool GoesElsewhere
    {
        get
        {
            foreach (var recipient in Envelope.Recipients)
            {
                if (!recipient.Elsewhere.IsEmpty)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>The same message for the mailboxes of users instead of the addresses that they forward to.</summary>
    public AcceptedMessage WithoutUserForwards() => this with
    {
        Envelope = Envelope with
        {
            Recipients = ImmutableArray.CreateRange(Envelope.Recipients, static to => to with
            {
                Mailboxes = [.. to.Mailboxes.Union(to.Elsewhere.Select(static far => far.Owner).OfType<MailboxId>())],
                Elsewhere = to.Elsewhere.RemoveAll(static far => far.Owner is not null),
            }),
        },
    };

    /// <summary>
    /// The mailboxes of all recipients, each once, ascending: the order in which a delivery visits them.
    /// </summary>
    public ImmutableArray<MailboxId> Mailboxes() => Envelope.Recipients switch
    {
        [{ Mailboxes: [_] and var only }] => only,
        var recipients =>
        [
            .. recipients.SelectMany(recipient => recipient.Mailboxes).Distinct()
                .OrderBy(static mailbox => mailbox.Value),
        ],
    };
}
