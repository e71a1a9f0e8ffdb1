namespace MailCluster.Shared.Accounts;

/// <summary>Identifies a user's main password within one process, so that a session can notice a new one.</summary>
/// <param name="Version">The version of all the user's credentials. A rehash at login does not raise it.</param>
/// <param name="Digest">Changes with the stored form of the main password.</param>
internal sealed record PasswordStamp(long Version, long Digest)
{
    public bool IsSamePassword(PasswordStamp other) => Version == other.Version || Digest == other.Digest;
}
