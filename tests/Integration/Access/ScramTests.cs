using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Access;

/// <summary>SCRAM-SHA-256 (RFC 5802, RFC 7677) from the client's side, and with clients of GNU SASL.</summary>
[Trait("Group", "quick")]
public sealed class ScramTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_client_proves_its_password_and_the_server_proves_that_it_knows_it(bool right)
    {
        using Workplace workplace = new();
        using Node node = Node.Start(new NodeSettings(workplace) { SeedUsers = 1 });
        string password = right ? Node.Password(1) : "wrong";
        using Dialogue smtp = Dialogue.Smtp(node.Endpoint("submissions"), tls: true);

        string nonce = Convert.ToBase64String(RandomNumberGenerator.GetBytes(18));
        string clientFirst = $"n={Node.User(1)},r={nonce}";
        string serverFirst = Decode(smtp.Ask($"AUTH SCRAM-SHA-256 {Encode("n,," + clientFirst)}", "334 "));
        Dictionary<char, string> fields = serverFirst.Split(',').ToDictionary(field => field[0], field => field[2..]);
        Assert.StartsWith(nonce, fields['r'], StringComparison.Ordinal);
        int iterations = int.Parse(fields['i'], CultureInfo.InvariantCulture);
        Assert.InRange(iterations, 4096, 1_000_000);

        byte[] salted = Rfc2898DeriveBytes.Pbkdf2(
            Encoding.UTF8.GetBytes(password), Convert.FromBase64String(fields['s']), iterations,
            HashAlgorithmName.SHA256, 32);
        byte[] clientKey = HMACSHA256.HashData(salted, "Client Key"u8);
        string withoutProof = $"c=biws,r={fields['r']}";
        byte[] signed = Encoding.UTF8.GetBytes($"{clientFirst},{serverFirst},{withoutProof}");
        byte[] signature = HMACSHA256.HashData(SHA256.HashData(clientKey), signed);
        byte[] proof = [.. clientKey.Zip(signature, (key, mask) => (byte)(key ^ mask))];
        string answer = smtp.Ask(Encode($"{withoutProof},p={Convert.ToBase64String(proof)}"));
        if (!right)
        {
            Assert.StartsWith("535 5.7.8", answer, StringComparison.Ordinal);
            return;
        }

        string serverFinal = Decode(answer);
        byte[] expected = HMACSHA256.HashData(HMACSHA256.HashData(salted, "Server Key"u8), signed);
        Assert.Equal($"v={Convert.ToBase64String(expected)}", serverFinal);
        smtp.Ask("", "235 2.7.0");
        smtp.Ask($"MAIL FROM:<{Node.User(1)}>", "250");
    }

    /// <summary>These clients normalize the password (RFC 4013 §2.2) to "m3 μ" and an accent on a space.</summary>
    [Fact]
    public void Msmtp_and_mpop_log_in_with_a_password_that_normalization_changes()
    {
        Tool.Require("msmtp", "mpop");
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        settings.Pop3["LoginType"] = "PlainTextAuthentication";
        using Node node = Node.Start(settings);
        node.Admin("user", "passwd", Node.User(1), "--password", "m³ µ´");

        ToolResult sent = Run("msmtp", node.Endpoint("submission"), $"from {Node.User(1)}", Node.User(1));
        ToolResult fetched = Run("mpop", node.Pop3, $"delivery mbox {workplace.File("fetched")}\nuidls_file {workplace.File("uidls")}", "default");

        Assert.True(sent.ExitCode == 0, sent.Output);
        Assert.True(fetched.ExitCode == 0, fetched.Output);
        Assert.Contains("by scram", File.ReadAllText(workplace.File("fetched")), StringComparison.Ordinal);

        ToolResult Run(string client, IPEndPoint to, string setting, string argument)
        {
            string configuration = workplace.Write($"{client}rc", $"""
                account default
                host {to.Address}
                port {to.Port}
                auth scram-sha-256
                user {Node.User(1)}
                password "m³ µ´"
                tls off
                {setting}

                """);
            if (!OperatingSystem.IsWindows())
            {
                // These clients accept a file with a password only if no other user can read it.
                File.SetUnixFileMode(configuration, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            }

            ProcessStartInfo start = new(client, ["-C", configuration, argument]);
            start.Environment["LC_ALL"] = "C.UTF-8";
            return Tool.Try(start, "Subject: by scram\n\nhello\n");
        }
    }

    private static string Encode(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static string Decode(string reply)
    {
        Assert.StartsWith("334 ", reply, StringComparison.Ordinal);
        return Encoding.UTF8.GetString(Convert.FromBase64String(reply[4..]));
    }
}
