using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.ColdMail;

/// <summary>A body in a pack that is not committed yet.</summary>
/// <param name="Header">What the body's row keeps.</param>
/// <param name="Name">The body's own object, if it is large.</param>
/// <param name="FromPack">The pack that holds the body so far, or null if its row does.</param>
internal sealed record PackEntry(long Body, int Start, int Octets, byte[] Header, string? Name, long? FromPack);

/// <summary>The size at which a pack is full. Its last body may exceed the bytes.</summary>
internal sealed record PackLimits(int Octets, int Bodies)
{
    /// <summary>The number of bodies limits the commit, for which SQLite's other writers wait.</summary>
    public static readonly PackLimits Default = new(4 << 20, 2048);

    /// <summary>Returns true if a pack is so small that it is copied into the pack that follows it.</summary>
    public bool IsSmall(Pack pack) => pack.LiveOctets < Octets / 4 && pack.LiveBodies < Bodies / 4;
}

/// <summary>
/// Collects a new pack in memory. A pack consists of the frames 0 of its bodies and nothing else. Each frame is
/// authenticated before it is added.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A MemoryStream holds nothing but its array.")]
internal sealed class PackContent(long mailbox, long firstNumber, PackLimits limits, IKeyWrapper keys)
{
    private readonly MemoryStream _frames = new();
    private readonly List<PackEntry> _entries = [];
    private readonly HashSet<long> _bodies = [];

    public long Mailbox => mailbox;

    public long FirstNumber { get; private set; } = firstNumber;

    public IReadOnlyList<PackEntry> Entries => _entries;

    public long Octets => _frames.Length;

    public bool IsFull => Octets >= limits.Octets || _entries.Count >= limits.Bodies;

    public ArraySegment<byte> Frames => new(_frames.GetBuffer(), 0, (int)Octets);

    public bool Contains(long body) => _bodies.Contains(body);

    public bool HasRoomFor(Pack pack) =>
        Octets + pack.LiveOctets <= limits.Octets && _entries.Count + pack.LiveBodies <= limits.Bodies;

    /// <summary>Adds a sealed body, or a plain one that is entirely in its row.</summary>
    /// <exception cref="CryptographicException">The row is damaged. Nothing was added.</exception>
    public void Add(BodyRow row)
    {
        var descriptor = row.IsSealed ? row.Head : SealedBody.SealWhole(row.Id, row.Head, keys);
        var opened = SealedBody.Open(row.Id, descriptor, keys);
        if (!row.IsSealed && !opened.Inline.AsSpan().SequenceEqual(row.Head))
        {
            throw new CryptographicException("The sealed body differs from the plain one.");
        }

        var header = descriptor[..SealedHeader.Parse(descriptor).Length];
        Append(row.Id, descriptor.AsSpan(header.Length), header, row.Name, fromPack: null);
    }

    /// <summary>Adds all bodies of an existing pack, or none.</summary>
    /// <exception cref="ObjectStoreException">
    /// The pack is damaged. It must then stay in use, so that the operator can repair it by putting it back.
    /// </exception>
    public void Add(Pack pack, PackMember[] members, ReadOnlyMemory<byte> frames)
    {
        foreach (var member in members)
        {
            _ = member.Place.Open(member.Body, member.Header, member.Place.CutFrom(frames).Span, keys);
        }

        FirstNumber = Math.Min(FirstNumber, pack.FirstNumber);
        foreach (var member in members.Where(member => !Contains(member.Body)))
        {
            Append(member.Body, member.Place.CutFrom(frames).Span, member.Header, member.Name, pack.Id);
        }
    }

    private void Append(long body, ReadOnlySpan<byte> frame, byte[] header, string? name, long? fromPack)
    {
        _entries.Add(new(body, (int)Octets, frame.Length, header, name, fromPack));
        _ = _bodies.Add(body);
        _frames.Write(frame);
    }
}
