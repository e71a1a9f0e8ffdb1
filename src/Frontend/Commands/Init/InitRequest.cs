namespace MailCluster.Frontend.Commands.Init;

/// <summary>The validated answers that init sets a host up from.</summary>
/// <param name="Host">With A-labels.</param>
/// <param name="User">The local part of the first user's address.</param>
internal sealed record InitRequest(
    string Host, string Domain, string Tenant, string User, string Password, bool IsPasswordGenerated)
{
    /// <summary>The directory URL of the ACME CA, or null to leave ACME off.</summary>
    public string? AcmeUrl { get; init; }

    public string? AcmeEmail { get; init; }

    /// <summary>The days that messages stay in Trash and Junk, or null to keep them.</summary>
    public int? ExpiryDays { get; init; }

    public bool UsesRspamd { get; init; }

    public string Address => $"{User}@{Domain}";
}
