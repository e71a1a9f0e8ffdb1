using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>
/// A private Dovecot with POP3 and optional IMAP on free ports. Any user name is accepted and has its own Maildir.
/// </summary>
internal sealed partial class Dovecot : IDisposable
{
    public const string Password = "secret";

    private const int SignalTerminate = 15;

    private readonly Workplace _workplace;
    private readonly Process _process;

    /// <param name="packing">The zlib plugin's compression for <see cref="Save"/>, or empty for none.</param>
    /// <param name="hasImap">Enables IMAP with implicit TLS and an untrusted certificate.</param>
    /// <param name="settings">Extra lines for dovecot.conf, which override the earlier ones.</param>
    public Dovecot(
        Workplace workplace, string uidlFormat = "", string packing = "", bool hasImap = false, string settings = "")
    {
        Tool.RequireRoot();
        Tool.Require("dovecot");
        _workplace = workplace;
        Directory.CreateDirectory(workplace.File("dovecot-run"));
        Directory.CreateDirectory(workplace.File("mail"));

        // Dovecot reads mail as a user that is not root.
        Tool.Run("chmod", "755", workplace.Folder);
        Tool.Run("chown", "65534:65534", workplace.File("mail"));
        Pop3 = FreePort.OnLoopback();
        Imap = FreePort.OnLoopback();
        if (hasImap)
        {
            Tool.Require("/usr/lib/dovecot/imap");
            WriteCertificate(workplace);
        }

        string configuration = workplace.Write("dovecot.conf", $$"""
            base_dir = {{workplace.File("dovecot-run")}}
            state_dir = {{workplace.File("dovecot-run")}}
            instance_name = {{Path.GetFileName(workplace.Folder)}}
            protocols = pop3 {{(hasImap ? "imap" : "")}}
            listen = 127.0.0.1
            log_path = {{workplace.File("dovecot.log")}}
            mail_location = maildir:{{workplace.File("mail")}}/%u
            mail_uid = 65534
            mail_gid = 65534
            first_valid_uid = 1
            first_valid_gid = 1
            disable_plaintext_auth = no
            {{(hasImap ? $"ssl = yes\nssl_cert = <{workplace.File("cert.pem")}\nssl_key = <{workplace.File("key.pem")}" : "ssl = no")}}
            {{(uidlFormat.Length == 0 ? "" : $"pop3_uidl_format = {uidlFormat}")}}
            {{(packing.Length == 0 ? "" : $"mail_plugins = zlib\nplugin {{\n  zlib_save = {packing}\n}}")}}
            passdb {
              driver = static
              args = password={{Password}}
            }
            userdb {
              driver = static
              args = uid=65534 gid=65534 home={{workplace.File("mail")}}/%u
            }
            service pop3-login {
              inet_listener pop3 {
                port = {{Pop3.Port}}
              }
              inet_listener pop3s {
                port = 0
              }
            }
            {{(hasImap ? $"pop3_no_flag_updates = yes\n{ImapLogin(Imap.Port)}" : "")}}
            """ + $"\n{settings}\n");
        _process = Process.Start(new ProcessStartInfo("dovecot", ["-F", "-c", configuration]))!;
        Until.True(CanConnect, "Dovecot listens");
    }

    public IPEndPoint Pop3 { get; }

    public IPEndPoint Imap { get; }

    /// <summary>The SHA-256 fingerprint of the certificate that a server with IMAP has.</summary>
    public string Fingerprint
    {
        get
        {
            string file = _workplace.File("cert.pem");
            using X509Certificate2 certificate = X509CertificateLoader.LoadCertificateFromFile(file);
            return certificate.GetCertHashString(HashAlgorithmName.SHA256);
        }
    }

    public string Maildir(string user) => Path.Combine(_workplace.File("mail"), user);

    /// <summary>
    /// Writes a file into the user's Maildir as a delivery agent would, creating the Maildir if needed.
    /// </summary>
    public void Deliver(string user, string folderAndFile, string text)
    {
        string maildir = Maildir(user);
        foreach (string folder in new[] { "cur", "new", "tmp" })
        {
            Directory.CreateDirectory(Path.Combine(maildir, folder));
        }

        File.WriteAllText(Path.Combine(maildir, folderAndFile), text);
        Tool.Run("chown", "-R", "65534:65534", maildir);
    }

    /// <summary>Saves a message through Dovecot, which compresses it and chooses the file name.</summary>
    public void Save(string user, string text) => SaveInto(user, "INBOX", text);

    /// <inheritdoc cref="Save"/>
    public void SaveInto(string user, string folder, string text)
    {
        ToolResult result = Tool.Try(
            "doveadm", text, "-c", _workplace.File("dovecot.conf"), "save", "-u", user, "-m", folder);
        Assert.True(result.ExitCode == 0, result.Output);
    }

    /// <summary>Runs a doveadm command for this user.</summary>
    public void Admin(string command, string user, params string[] arguments)
    {
        string[] words = command.Split(' ');
        Tool.Run("doveadm", ["-c", _workplace.File("dovecot.conf"), .. words, "-u", user, .. arguments]);
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _ = Kill(_process.Id, SignalTerminate);
            Assert.True(_process.WaitForExit(TimeSpan.FromSeconds(20)), "Dovecot does not end.");
        }

        _process.Dispose();
    }

    private static string ImapLogin(int port) => $$"""
        service imap-login {
          inet_listener imap {
            port = 0
          }
          inet_listener imaps {
            port = {{port}}
            ssl = yes
          }
        }
        """;

    private static void WriteCertificate(Workplace workplace)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=old.example.test", key, HashAlgorithmName.SHA256);
        using X509Certificate2 certificate = request.CreateSelfSigned(
            DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        workplace.Write("cert.pem", certificate.ExportCertificatePem());
        workplace.Write("key.pem", key.ExportPkcs8PrivateKeyPem());
    }

    private bool CanConnect()
    {
        Assert.False(_process.HasExited, $"Dovecot ended:\n{LogForFailure()}");
        try
        {
            using TcpClient client = new();
            client.Connect(Pop3);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private string LogForFailure() =>
        File.Exists(_workplace.File("dovecot.log")) ? File.ReadAllText(_workplace.File("dovecot.log")) : "";

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int process, int signal);
}
