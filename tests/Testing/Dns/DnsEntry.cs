using System.Collections.Immutable;

namespace MailCluster.Testing.Dns;

/// <summary>The records of one name in a <see cref="LoopbackDns"/>, and how queries for it are answered.</summary>
internal sealed record DnsEntry
{
    public ImmutableArray<(DnsRecordType Type, ImmutableArray<byte> Content)> Records { get; init; } = [];

    public string? Alias { get; init; }

    public DnsFault Fault { get; init; }

    public Task Answerable { get; init; } = Task.CompletedTask;

    public bool IsAuthentic { get; init; }

    /// <summary>The TTL in seconds.</summary>
    public uint Lifetime { get; init; } = 300;
}
