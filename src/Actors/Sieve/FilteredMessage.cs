using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>A message as scripts see it. All its recipients share one instance.</summary>
/// <param name="Beginning">The first bytes, which include the header. The rest is read from the store.</param>
/// <param name="Sender">The envelope sender, which is empty for a bounce.</param>
internal sealed record FilteredMessage(
    MailboxCommand.Deliver Stored, ReadOnlyMemory<byte> Beginning, SieveHeader Header, string Sender)
{
    /// <summary>Scripts see no more of a header than this. It is four times SMTP's default limit.</summary>
    private const int HeaderBytesMax = 1024 * 1024;

    private static readonly string[] s_spamFields = ["X-Spam-Flag", "X-Spam", "X-Spam-Status"];

    /// <inheritdoc cref="SpoolEnvelope.AliasTarget"/>
    public string? AliasTarget { get; private init; }

    public bool IsJunk => (Stored.Traits & MessageTraits.Junk) != 0;

    public bool IsWhole => Beginning.Length >= Stored.Octets;

    /// <summary>The decoded body, once a script has needed it.</summary>
    public SieveBody? Body { get; set; }

    /// <summary>
    /// The verdict for "spamtest": our own, or else that of a spam filter such as Rspamd or SpamAssassin. A sender can
    /// forge these fields, so they are never taken as proof that a message is clean. The classifier's score counts
    /// unless another check, or the recipient, has overruled its verdict.
    /// </summary>
    public int? SpamPercent
    {
        get
        {
            foreach (var one in Header.Fields)
            {
                if (one.Name.StartsWith("X-Spam", StringComparison.OrdinalIgnoreCase) && s_spamFields.Any(one.Is)
                    && one.Written.StartsWith("yes", StringComparison.OrdinalIgnoreCase))
                {
                    return 100;
                }
            }

            return (Stored.Traits & MessageTraits.Scored) != 0
                && Header.Fields.FirstOrDefault(static one => one.Is(ScoreField.Name)) is { } own
                && ScoreField.Read(own.Written) is { } verdict && verdict.IsJunk == IsJunk
                ? verdict.Score : IsJunk ? 100 : null;
        }
    }

    /// <summary>Returns the message for a recipient whose alias may have led to the mailbox under user+tag.</summary>
    public FilteredMessage Under(string? aliasTarget) =>
        aliasTarget is null ? this : this with { AliasTarget = aliasTarget };

    public static FilteredMessage Of(
        MailboxCommand.Deliver stored, ReadOnlyMemory<byte> beginning, string sender, ISieveContent content) =>
        new(stored, beginning, SieveHeader.Parse(beginning.Span, content.DecoderFor(beginning)), sender);

    /// <exception cref="StoreUnavailableException">The body cannot be read.</exception>
    public static async ValueTask<FilteredMessage> ReadAsync(
        MailboxCommand.Deliver stored, string sender, IBodyStore bodies, ISieveContent content)
    {
        var first = bodies.MayBeObject(stored.Octets) ? ISealedBodies.InlineOctets : BodyLayout.HeadOctetsMax;
        for (var length = first; ; length *= 4)
        {
            var beginning = new byte[Math.Min(length, stored.Octets)];
            await FillAsync(bodies, stored.Body, 0, beginning);
            if (beginning.Length == stored.Octets || length >= HeaderBytesMax || HasHeader(beginning))
            {
                return Of(stored, beginning, sender, content);
            }
        }
    }

    /// <summary>Returns whether the bytes include the empty line that ends the header.</summary>
    public static bool HasHeader(ReadOnlySpan<byte> beginning) => HeaderSection.Length(beginning) >= 0;

    /// <exception cref="StoreUnavailableException">The body cannot be read, or is too short.</exception>
    public static async ValueTask FillAsync(IBodyStore bodies, BodyId body, long offset, Memory<byte> destination)
    {
        if (!destination.IsEmpty
            && await bodies.ReadAsync(body, offset, destination, CancellationToken.None) != destination.Length)
        {
            throw new StoreUnavailableException("The body of a queued message is incomplete.");
        }
    }
}

/// <summary>The mailbox for which scripts run.</summary>
/// <param name="Address">The user's own address.</param>
/// <param name="Scripts">The active scripts of the host, the tenant and the user, in this order.</param>
internal sealed record FilteredMailbox(MailboxId Id, TenantId Tenant, string Address, SieveScript[] Scripts)
{
    public HeavyWork.Share Share => new(Tenant, Id);

    public SaslIdentity User => new(new(Id.Value), Tenant, Address);

    public string FieldsFor(string recipient) => DeliveryFields.Of(Address, recipient);
}
