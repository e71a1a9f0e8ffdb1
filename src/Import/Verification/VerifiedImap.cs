using MailCluster.Import.Imap;

namespace MailCluster.Import.Verification;

/// <summary>A running IMAP server. IMAP cannot list users, so only those of "--list" can be missed here.</summary>
/// <param name="sieve">If null, scripts are not compared.</param>
internal sealed class VerifiedImap(
    Func<string, (string User, string Password)> loginOf, Func<string, string, ImapAccount> connect, ImapServer? sieve,
    IEnumerable<string> listedMailboxes) : IVerifiedSource
{
    /// <summary>If null, POP3 unique-ids are not compared.</summary>
    public ImapServer? Pop3 { get; init; }

    public required IReadOnlyDictionary<string, string> MailboxesByLogin { get; init; }

    public IInventoryReader Open(string address)
    {
        var (user, password) = loginOf(address);
        return new ImapInventory(
            connect(user, password),
            sieve is null ? null : cancel => ManageSieveSource.ReadAsync(sieve, user, password, cancel))
        {
            Login = user,
            ListUniqueIds = Pop3 is null ? null : new Pop3Connection(Pop3, user, password).ListIdsAsync,
        };
    }

    public Task<List<Difference>> CompareUsersAsync(MoveScope scope, CancellationToken cancel) =>
        Task.FromResult(scope.FindMissing(listedMailboxes, "It is in --list").ToList());
}
