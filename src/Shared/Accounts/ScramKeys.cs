using System.Collections.Immutable;

namespace MailCluster.Shared.Accounts;

/// <summary>
/// The stored SCRAM credentials of a password (RFC 5802 §3, RFC 7677). They contain neither the password nor any key
/// that is sufficient to log in.
/// </summary>
/// <param name="Iterations">
/// The PBKDF2 iteration count used for these credentials. It takes precedence over the configured count.
/// </param>
/// <param name="StoredKey">The StoredKey of the password as typed, without normalization.</param>
/// <param name="ServerKey">
/// The ServerKey of the password as typed. If normalization changes the password, the StoredKey and ServerKey of the
/// normalized form are appended, because only some clients normalize.
/// </param>
public sealed record ScramKeys(
    ImmutableArray<byte> Salt, int Iterations, ImmutableArray<byte> StoredKey, ImmutableArray<byte> ServerKey);
