using MailCluster.Actors.Delivery;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using Microsoft.Extensions.Logging;

namespace MailCluster.Remote.Signing;

/// <summary>
/// Prepares stored messages for sending. If the server supports the message's encoding, it gets the stored bytes with
/// DKIM signatures prepended. Otherwise the message is converted and signed again. Long lines and bare line ends are
/// repaired before signing.
/// </summary>
/// <remarks>
/// Undeclared and unlabelled 8-bit text is sent unchanged even to a server without 8BITMIME, as Sendmail and Postfix
/// do. RFC 6152 §3 covers only declared 8-bit mail. Text in an unknown charset cannot be encoded usefully, conversion
/// would break signatures, and such servers usually accept it.
/// </remarks>
public sealed class OutgoingMail : IOutgoingMail
{
    /// <summary>
    /// The size of the signature cache, which lets a message to many domains be signed once. An entry takes about 1
    /// KiB.
    /// </summary>
    private const int SignedMax = 2000;

    /// <summary>How much of a message is searched for TLS-Required:. A field beyond it is ignored.</summary>
    private const int SearchedOctetsMax = 64 * 1024;

    /// <summary>The cache lifetime is short because a signature contains its creation time.</summary>
    private static readonly TimeSpan SignedLifetime = TimeSpan.FromMinutes(2);

    private readonly IBodyStore _bodies;
    private readonly SigningDomains _domains;
    private readonly MessageSigner _signer;
    private readonly BriefCache<Form, Prepared> _signed;

    public OutgoingMail(
        IBodyStore bodies, ISigningKeyStore keys, IDirectoryStore directory, TimeProvider time, ILoggerFactory logs)
    {
        _bodies = bodies;
        _domains = new SigningDomains(keys, directory, time, logs.CreateLogger<OutgoingMail>());
        _signer = new MessageSigner(_domains, time);
        _signed = new BriefCache<Form, Prepared>(SignedMax, SignedLifetime, time);
    }

    /// <summary>Adds ARC seals to the transfers that ask for one. If null, no message is sealed.</summary>
    internal ArcSealer? Sealer
    {
        get => _signer.Sealer;
        init => _signer.Sealer = value;
    }

    /// <inheritdoc cref="SigningDomains.Use"/>
    internal OutgoingMail Use(ProfileCache cache)
    {
        _domains.Use(cache);
        return this;
    }

    Task IOutgoingMail.PrefetchAsync(string sender) => _domains.PrefetchAsync(sender);

    public async ValueTask<OutgoingText> PrepareAsync(
        Transfer transfer, PeerAbilities abilities, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(transfer);
        if (!abilities.TakesSmtpUtf8 && HasUtf8Address(transfer))
        {
            return Conversion.NoSuchAddress;
        }

        var isBinary = transfer.Kind == SmtpBodyKind.BinaryMime || (transfer.Traits & MessageTraits.Binary) != 0;
        var source = SourceOf(transfer);
        var form = new Form(transfer.Body, transfer.Octets, source, !abilities.TakesEightBit, isBinary);
        IOctets received = new StoredOctets(_bodies, transfer.Body, transfer.Octets);
        var (normalization, signed) = await _signed.GetAsync(form, _ => SignAsync(received, form), cancellationToken)
            .ConfigureAwait(false);
        var stored = NormalizedOctets.Apply(received, normalization);
        if (transfer.ForwardedBy is { } alias && (transfer.Traits & MessageTraits.LoopChecked) == 0
            && signed.DeliveredTo.Contains(DomainName.FoldAddress(alias)))
        {
            return ForwardLoop.Found;
        }

        var isUtf8 = transfer.IsSmtpUtf8 || (transfer.Traits & MessageTraits.Utf8Header) != 0;
        var lacks = new Lacks(
            Binary: isBinary && !abilities.TakesBinary,
            EightBit: !abilities.TakesEightBit && signed.HasNonAsciiBody,
            Utf8Header: isUtf8 && !abilities.TakesSmtpUtf8 && signed.HasNonAsciiHeader);
        if (!lacks.Any)
        {
            return Ready(stored, signed);
        }

        var isDeclared = transfer.Kind != SmtpBodyKind.SevenBit || isBinary || lacks.Utf8Header;
        var converted = await Conversion.ConvertAsync(
            stored, lacks, abilities.TakesEightBit, isDeclared, cancellationToken).ConfigureAwait(false);
        if (converted.Why is { } why)
        {
            return isDeclared ? why : Ready(stored, signed);
        }

        var octets = converted.Octets ?? stored;
        if (lacks.Binary || converted.Octets is not null)
        {
            octets = await NormalizedOctets.OfAsync(octets, isBinary && !lacks.Binary, cancellationToken)
                .ConfigureAwait(false);
        }

        if (octets != stored)
        {
            signed = await _signer.SignAsync(octets, received, source, readsBody: true, cancellationToken)
                .ConfigureAwait(false);
        }

        // 8-bit data can remain where no encoding is possible, such as in a multipart preamble.
        return isDeclared && signed.HasNonAsciiBody && !abilities.TakesEightBit
            ? Conversion.NotSupported : Ready(octets, signed);

        OutgoingText.Ready Ready(IOctets message, SignedMessage reading)
        {
            var kind = KindOf(transfer, abilities, reading, isBinary);
            return new(
                new PrecededOctets(OwnFields(transfer, reading), message, reading.Start), kind,
                isUtf8 && abilities.TakesSmtpUtf8 && reading.HasNonAsciiHeader)
            {
                Note = reading.Note,
            };
        }
    }

    public async ValueTask<TlsExemptions> ReadExemptionsAsync(Transfer transfer, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(transfer);
        var octets = new byte[Math.Min(transfer.Octets, SearchedOctetsMax)];
        var count = await _bodies.ReadAsync(transfer.Body, 0, octets, cancellationToken).ConfigureAwait(false);
        var header = MessageHeader.Read(octets.AsMemory(0, count), isWhole: true)!;
        var at = header.LastIndexOf("TLS-Required"u8, header.Count);
        return new(
            IsReport: header is { Start: > 0, ReturnPath.Length: 0 },
            IsTlsOptional: at >= 0 && System.Text.Ascii.EqualsIgnoreCase(header.ValueOf(at).Trim(" \t\r\n"u8), "No"u8));
    }

    private static ReadOnlyMemory<byte> OwnFields(Transfer transfer, SignedMessage reading)
    {
        var fields = transfer.ForwardedBy is { } forwardedBy
            ? (byte[])[.. ForwardLoop.Field(forwardedBy), .. reading.Signatures.Span] : reading.Signatures;
        return transfer.Traits.HasFlag(MessageTraits.Archived)
            ? (byte[])[.. ArchiveMark.Field, .. fields.Span] : fields;
    }

    private static SmtpBodyKind KindOf(Transfer transfer, PeerAbilities peer, SignedMessage reading, bool isBinary) =>
        isBinary && peer.TakesBinary ? SmtpBodyKind.BinaryMime
        : !peer.TakesEightBit ? SmtpBodyKind.SevenBit
        : transfer.Kind != SmtpBodyKind.SevenBit || reading.HasNonAsciiBody || reading.HasNonAsciiHeader
            ? SmtpBodyKind.EightBitMime : SmtpBodyKind.SevenBit;

    /// <summary>
    /// Anybody can send to a relay domain, so that mail counts as forwarded for no tenant, which is not signed.
    /// </summary>
    private static MessageSource SourceOf(Transfer transfer) => transfer.IsRelayed
        ? new(default, transfer.Sender, IsForwarded: true, null)
        : new(transfer.Queue.Tenant, transfer.Sender, transfer.ForwardedBy is not null, transfer.SubmittedBy)
        {
            Signature = transfer.Signature,
            Signer = transfer.Signer,
            Seal = transfer is { ArcDomain: { } domain, ForwardedBy: { } alias }
                ? new SealRequest(
                    domain, DomainName.ToAscii(alias[(alias.LastIndexOf('@') + 1)..]),
                    transfer.Traits.HasFlag(MessageTraits.SenderChecked))
                : null,
        };

    private async Task<Prepared> SignAsync(IOctets stored, Form form)
    {
        var normalization = await NormalizedOctets.PlanAsync(stored, form.IsBinary, CancellationToken.None)
            .ConfigureAwait(false);
        return new(normalization, await _signer.SignAsync(
            NormalizedOctets.Apply(stored, normalization), stored, form.Source, form.ReadsBody, CancellationToken.None)
            .ConfigureAwait(false));
    }

    /// <summary>
    /// Whether the sender or a recipient has a non-ASCII local part. Unlike a domain (RFC 5890), a local part has no
    /// ASCII form.
    /// </summary>
    private static bool HasUtf8Address(Transfer transfer)
    {
        return HasUtf8Name(transfer.Sender) || transfer.Recipients.Any(static to => HasUtf8Name(to.Address));

        static bool HasUtf8Name(string address) =>
            !System.Text.Ascii.IsValid(address.AsSpan(0, Math.Max(address.LastIndexOf('@'), 0)));
    }

    /// <summary>The key of the signature cache. Deliveries with equal keys send the same bytes.</summary>
    private readonly record struct Form(BodyId Body, long Octets, MessageSource Source, bool ReadsBody, bool IsBinary);

    private sealed record Prepared(Normalization? Normalization, SignedMessage Signed);
}

/// <summary>The features that a message needs and the remote server does not support.</summary>
internal readonly record struct Lacks(bool Binary, bool EightBit, bool Utf8Header)
{
    public bool Any => Binary || EightBit || Utf8Header;
}
