namespace MailCluster.Shared.Imap;

/// <summary>How many commands have ended in each kind of tagged reply (RFC 9051 §7.1).</summary>
public readonly record struct ImapVerdicts(int Ok, int No, int Bad)
{
    /// <summary>True if a NO reported a failure of the server (RFC 5530 §3).</summary>
    internal bool IsUnavailable { get; init; }

    internal ImapVerdicts Add(string status, string? code) => status switch
    {
        "OK" => this with { Ok = Ok + 1 },
        "NO" => this with { No = No + 1, IsUnavailable = IsUnavailable || code == "UNAVAILABLE" },
        _ => this with { Bad = Bad + 1 },
    };
}
