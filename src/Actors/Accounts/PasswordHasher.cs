using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Accounts;

/// <summary>Derives the SCRAM credentials to store for a new password, with a fresh salt.</summary>
public static class PasswordHasher
{
    /// <summary>128 bits, as NIST SP 800-132 §5.1 recommends.</summary>
    public const int SaltOctets = 16;

    /// <param name="iterations">At least <see cref="ScramSha256.IterationsMin"/> (RFC 7677 §4).</param>
    /// <exception cref="ArgumentException">The password is one that <see cref="PasswordText.TryPrepare"/>
    /// refuses.</exception>
    public static ScramKeys Hash(string password, int iterations)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(iterations, ScramSha256.IterationsMin);
        return ScramSha256.Derive(password, RandomNumberGenerator.GetBytes(SaltOctets), iterations);
    }

    /// <summary>
    /// Hashes a password. If the account has app passwords, their salt and iteration count are used instead of the
    /// requested count.
    /// </summary>
    /// <exception cref="ArgumentException">The password is not acceptable.</exception>
    public static ScramKeys HashFor(AccountRecord? account, string password, int iterations) =>
        account is { AppPasswords: [var device, ..] }
            ? ScramSha256.Derive(password, device.Keys.Salt.AsSpan(), device.Keys.Iterations)
            : Hash(password, iterations);

    /// <summary>Hashes many passwords on all cores. It blocks the calling thread until all are done.</summary>
    /// <param name="progress">Is called on any thread after each password, with the number hashed so far.</param>
    public static ImmutableArray<(string LocalPart, ScramKeys? Keys)> HashAll(
        ImmutableArray<(string LocalPart, string Password)> users,
        int iterations,
        Action<int>? progress,
        CancellationToken cancellationToken)
    {
        var hashed = new (string LocalPart, ScramKeys? Keys)[users.Length];
        var made = 0;
        var parallel = new ParallelOptions
        {
            CancellationToken = cancellationToken,
            MaxDegreeOfParallelism = Environment.ProcessorCount,
        };
        Parallel.For(0, users.Length, parallel, i =>
        {
            hashed[i] = (users[i].LocalPart, Hash(users[i].Password, iterations));
            progress?.Invoke(Interlocked.Increment(ref made));
        });
        return ImmutableCollectionsMarshal.AsImmutableArray(hashed);
    }
}
