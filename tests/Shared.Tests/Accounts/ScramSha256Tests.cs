using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Accounts;
using Xunit;

namespace MailCluster.Shared.Tests.Accounts;

public sealed class ScramSha256Tests
{
    /// <summary>The proof and signature from the example in RFC 7677 §3 verify all of the derived keys.</summary>
    [Fact]
    public void Vectors_of_RFC_7677_section_3_hold()
    {
        var salt = Convert.FromBase64String("W22ZaJ0SNY7soEsUEjb6gQ==");
        var message =
            "n=user,r=rOprNGfwEbeRWgbNEkqO,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"u8
            + "s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"u8;
        var keys = ScramSha256.Derive("pencil", salt, 4096);

        var proof = ScramSha256.ClientProof("pencil", salt, 4096, message);

        Assert.Equal("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=", Convert.ToBase64String(proof));
        Assert.True(ScramSha256.VerifyProof(keys, message, proof, out var signature));
        Assert.Equal("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", Convert.ToBase64String(signature));
    }

    [Fact]
    public void Proof_with_any_octet_changed_or_missing_is_refused()
    {
        var keys = ScramSha256.Derive("pencil", "salt"u8, 1);
        var proof = ScramSha256.ClientProof("pencil", "salt"u8, 1, "message"u8);
        Assert.True(ScramSha256.VerifyProof(keys, "message"u8, proof, out _));

        for (var i = 0; i < proof.Length; i++)
        {
            byte[] changed = [.. proof];
            changed[i] ^= 1;
            Assert.False(ScramSha256.VerifyProof(keys, "message"u8, changed, out _));
        }

        Assert.False(ScramSha256.VerifyProof(keys, "message"u8, proof.AsSpan(1), out _));
        Assert.False(ScramSha256.VerifyProof(keys, "massage"u8, proof, out _));
    }

    [Fact]
    public void Only_the_password_that_made_the_keys_matches()
    {
        var keys = ScramSha256.Derive("pencil", "salt"u8, 10);

        Assert.True(ScramSha256.Matches(keys, "pencil"));
        Assert.False(ScramSha256.Matches(keys, "pencil "));
        Assert.False(ScramSha256.Matches(keys, "Pencil"));
        Assert.Equal(10, keys.Iterations);
    }

    /// <summary>
    /// Covers clients that normalize the password (RFC 4013 §2.2) and clients that do not. "m³µ´" normalizes to "m3μ"
    /// followed by a space with a combining accent.
    /// </summary>
    [Theory]
    [InlineData("m³µ´")]
    [InlineData("m3μ \u0301")]
    public void A_client_proves_the_password_as_it_was_typed_or_in_its_normal_form(string sent)
    {
        var keys = ScramSha256.Derive("m³µ´", "salt"u8, 10);

        Assert.True(ScramSha256.VerifyProof(keys, "message"u8, ProofOf(sent), out var signature));
        Assert.Equal(HMACSHA256.HashData(HMACSHA256.HashData(Salted(sent), "Server Key"u8), "message"u8), signature);
        Assert.True(ScramSha256.Matches(keys, sent));
        Assert.False(ScramSha256.VerifyProof(keys, "message"u8, ProofOf("m3µ´"), out _));
    }

    /// <summary>Version 0.3.0 derived the credentials from the password as typed.</summary>
    [Fact]
    public void Keys_from_before_normalization_match_and_can_be_completed()
    {
        var storedKey = SHA256.HashData(HMACSHA256.HashData(Salted("m³µ´"), "Client Key"u8));
        var serverKey = HMACSHA256.HashData(Salted("m³µ´"), "Server Key"u8);
        var old = new ScramKeys([.. "salt"u8], 10, [.. storedKey], [.. serverKey]);

        Assert.True(ScramSha256.Matches(old, "m³µ´"));
        Assert.False(ScramSha256.Matches(old, "m3µ´"));
        Assert.True(ScramSha256.VerifyProof(old, "message"u8, ProofOf("m³µ´"), out _));
        var whole = ScramSha256.Complete(old, "m³µ´");

        Assert.True(ScramSha256.VerifyProof(whole!, "message"u8, ProofOf("m³µ´"), out _));
        Assert.True(ScramSha256.VerifyProof(whole!, "message"u8, ProofOf("m3μ \u0301"), out _));
        Assert.Null(ScramSha256.Complete(whole!, "m³µ´"));
        Assert.Null(ScramSha256.Complete(ScramSha256.Derive("plain", "salt"u8, 10), "plain"));
    }

    private static byte[] Salted(string text) =>
        Rfc2898DeriveBytes.Pbkdf2(Encoding.UTF8.GetBytes(text), "salt"u8, 10, HashAlgorithmName.SHA256, 32);

    /// <summary>Computes the proof (RFC 5802 §3) independently of the product's password preparation.</summary>
    private static byte[] ProofOf(string text)
    {
        var clientKey = HMACSHA256.HashData(Salted(text), "Client Key"u8);
        var signature = HMACSHA256.HashData(SHA256.HashData(clientKey), "message"u8);
        return [.. clientKey.Zip(signature, (key, mask) => (byte)(key ^ mask))];
    }
}
