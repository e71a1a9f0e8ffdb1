namespace MailCluster.Import.Verification;

/// <summary>The old server, as the verification reads it. Several mailboxes use it at the same time.</summary>
internal interface IVerifiedSource
{
    /// <summary>The addresses here by the logins on the old server, for the users that its ACLs name.</summary>
    IReadOnlyDictionary<string, string> MailboxesByLogin => new Dictionary<string, string>();

    /// <exception cref="SourceFault">The address cannot have a mailbox there.</exception>
    IInventoryReader Open(string address);

    /// <summary>Compares what a user has apart from the mailbox.</summary>
    Task<List<Difference>> CompareSettingsAsync(string address, CancellationToken cancel) =>
        Task.FromResult<List<Difference>>([]);

    /// <summary>Finds the users of whole domains that the move does not include, if the source can list them.</summary>
    Task<List<Difference>> CompareUsersAsync(MoveScope scope, CancellationToken cancel);
}

/// <summary>The selection of a command. Both sets ignore case.</summary>
/// <param name="Domains">The domains that are selected with all their users.</param>
/// <param name="Users">The addresses of the selected users here.</param>
internal sealed record MoveScope(string? Tenant, IReadOnlySet<string> Domains, IReadOnlySet<string> Users)
{
    /// <summary>Returns a difference for each address in one of the domains that is not among the users.</summary>
    public IEnumerable<Difference> FindMissing(IEnumerable<string> addresses, string evidence) => addresses
        .Where(address => Domains.Contains(address[(address.LastIndexOf('@') + 1)..]) && !Users.Contains(address))
        .Select(address => new Difference(
            Difference.Missing, "user", address, $"{evidence}, but the move includes no such user here."));
}
