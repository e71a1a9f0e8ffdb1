using System.Text.Json.Serialization;

namespace MailCluster.LoadTest.Ledgers;

/// <summary>The first line of a ledger. It holds what a later check needs to log in and recognize messages.</summary>
public sealed record LedgerHead
{
    public const int CurrentVersion = 1;

    public int Version { get; init; } = CurrentVersion;

    public required string Run { get; init; }

    public required string Scenario { get; init; }

    public required int Users { get; init; }

    public required int Tenants { get; init; }

    public required string Name { get; init; }

    public required string Domain { get; init; }

    /// <summary>The password pattern, or null if passwords are derived from the secret.</summary>
    public string? Password { get; init; }

    public required string Secret { get; init; }

    /// <summary>True if the servers expect a PROXY header on every connection, including POP3.</summary>
    public bool Proxied { get; init; }

    public string? Pop3 { get; init; }

    public string? Pop3s { get; init; }

    public string? Admin { get; init; }

    /// <summary>The part of the scenario, or null for all of it. A check reads only that part's mailboxes.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal Scenarios.RunPart? Part { get; init; }

    /// <summary>The POP3 server's host name for TLS, if the scenario gave one.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? HostName { get; init; }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(LedgerHead))]
internal sealed partial class LedgerJson : JsonSerializerContext;
