using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Org.BouncyCastle.Crypto.Parameters;

namespace MailCluster.Remote.Signing;

/// <summary>A hosted domain and its DKIM keys.</summary>
/// <param name="Name">The domain in lower case, with A-labels.</param>
/// <param name="Keys">The active keys. If there are none, the domain's mail is sent unsigned.</param>
internal sealed record SigningDomain(string Name, TenantId Tenant, ImmutableArray<SigningDomain.Key> Keys)
{
    /// <summary>
    /// A private key that is parsed once. It is thread-safe, because neither library modifies a key when signing.
    /// </summary>
    public abstract class Key
    {
        private Key(SigningKey key)
        {
            Selector = key.Selector;
            Algorithm = key.Algorithm;
        }

        public string Selector { get; }

        /// <summary>The value of the a= tag.</summary>
        public string Algorithm { get; }

        /// <exception cref="CryptographicException">The key cannot be parsed.</exception>
        public static Key Of(SigningKey key) =>
            key.Algorithm == SigningKeys.Ed25519 ? new Ed25519(key) : new Rsa(key);

        /// <param name="hash">SHA-256 of the signed fields.</param>
        public abstract byte[] Sign(ReadOnlySpan<byte> hash);

        private sealed class Rsa(SigningKey key) : Key(key)
        {
            private readonly RSA _key = SigningKeys.ReadRsa(key);

            public override byte[] Sign(ReadOnlySpan<byte> hash) =>
                _key.SignHash(hash, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        }

        private sealed class Ed25519(SigningKey key) : Key(key)
        {
            private readonly Ed25519PrivateKeyParameters _key = SigningKeys.ReadEd25519(key);

            /// <summary>Ed25519 signs the SHA-256 hash, and hashes it again internally (RFC 8463 §3).</summary>
            public override byte[] Sign(ReadOnlySpan<byte> hash)
            {
                var signature = new byte[Ed25519PrivateKeyParameters.SignatureSize];
                _key.Sign(
                    Org.BouncyCastle.Math.EC.Rfc8032.Ed25519.Algorithm.Ed25519, null, hash.ToArray(), 0, hash.Length,
                    signature, 0);
                return signature;
            }
        }
    }
}
