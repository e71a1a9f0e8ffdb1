using System.Text.Encodings.Web;
using System.Text.Json;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Commands.Init;

/// <summary>The configuration of a single production host, with comments for the operator who edits it later.</summary>
internal static class ConfigurationTemplate
{
    /// <summary>It is only ever shown. No CA is contacted unless the operator names it.</summary>
    public const string LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory";

    private const string CertificateExample =
        """// { "CertificateFile": "/etc/mailcluster/fullchain.pem", "KeyFile": "/etc/mailcluster/privkey.pem" }""";

    /// <param name="hasIPv6">Without IPv6 a node cannot listen on [::].</param>
    public static string Write(
        InitRequest request, string dataDirectory, string masterKeyFile, CertificateFiles? certificate, bool hasIPv6)
    {
        var any = hasIPv6 ? "[::]" : "0.0.0.0";
        return $$"""
            // Written by "mailcluster init". Every setting is described in configuration.md.
            // After a change, run "mailcluster reload". It names the settings that need a restart.
            {
              "MailCluster": {
                "Node": {
                  // The name in SMTP greetings and EHLO. The PTR record of this machine's address must match it.
                  "Name": {{Json(request.Host)}},
                  "DataDirectory": {{Json(dataDirectory)}},
                  // A stopping node waits this long for open uploads. It also limits how long an upload may take.
                  "DrainTimeout": "{{InitialLimits.DrainTimeout}}"
                },
                // This key encrypts the secrets in the store. Keep a copy of it apart from your backups.
                "Store": { "MasterKeyFile": {{Json(masterKeyFile)}} },
                // Without a certificate the node creates a self-signed one, which mail clients warn about.
                "Tls": {
                  "Certificates": [
                    {{CertificateEntry(certificate)}}
                  ]
                },
                // The directory URL of an ACME CA turns on automatic certificates (see tls.md).
                "Acme": { "DirectoryUrl": {{Json(request.AcmeUrl)}}, "Email": {{Json(request.AcmeEmail)}} },
                // [::] accepts IPv4 and IPv6; 0.0.0.0 accepts IPv4 only. The limits are those of Postfix.
                "Smtp": {
                  "Bindings": [
                    // Mail from other servers. SenderChecks verifies SPF, DKIM, ARC and DMARC.
                    {
                      "Name": "gateway", "Role": "Gateway", "Endpoint": "{{any}}:25", "Tls": "StartTls",
                      "SenderChecks": "{{RecommendedSettings.GatewayChecks}}",
                      {{InitialLimits.ListenerMembers}}
                    },
                    // Mail from authenticated users.
                    {
                      "Name": "submission", "Role": "Submission", "Endpoint": "{{any}}:587", "Tls": "StartTls",
                      {{InitialLimits.ListenerMembers}}
                    },
                    {
                      "Name": "submissions", "Role": "Submission", "Endpoint": "{{any}}:465", "Tls": "Implicit",
                      {{InitialLimits.ListenerMembers}}
                    }
                  ]
                },
                // The recommended features (see junk.md, reports.md, jmap.md and old-mail.md).
            {{Recommended(request.UsesRspamd ? "" : "// ")}}
                // Delivery to remote servers. If outbound port 25 is blocked, add a smart host under "Routes".
                "Outbound": { "Enabled": true },
                "Imap": {
                  // Clients can store every message that SMTP accepts.
                  "MaxMessageSize": {{InitialLimits.AppendBytes}},
                  "Bindings": [
                    { "Name": "imap", "Endpoint": "{{any}}:143", "Tls": "StartTls" },
                    { "Name": "imaps", "Endpoint": "{{any}}:993", "Tls": "Implicit" }
                  ]
                },
                "Pop3": {
                  "Bindings": [
                    { "Name": "pop3", "Endpoint": "{{any}}:110", "Tls": "StartTls" },
                    { "Name": "pop3s", "Endpoint": "{{any}}:995", "Tls": "Implicit" }
                  ]
                },
                // ManageSieve, through which webmail and mail clients edit filters.
                "Sieve": { "Bindings": [{ "Name": "sieve", "Endpoint": "{{any}}:4190", "Tls": "StartTls" }] },
            {{Web(any, request.AcmeUrl is null ? "// " : "")}}
                // Once WebmailUrl names your Roundcube, its users log in through the console (see webmail.md).
                "Console": { "WebmailUrl": null, "WebmailLogin": true },
                // The admin API, health checks and metrics. Keep them on loopback: they do not use TLS.
                "Http": { "Endpoint": "127.0.0.1:8080" }
              }
            }

            """.ReplaceLineEndings("\n");
    }

    /// <param name="port80">Comments the line out, or is empty.</param>
    private static string Web(string any, string port80) => $$"""
            // The console, the admin API for tokens, and the settings that mail clients look up.
            "Web": {
              "Bindings": [
                // Port 80 only answers ACME challenges and redirects to HTTPS.
                {{port80}}{ "Name": "redirect", "Endpoint": "{{any}}:80", "Tls": "None", "RedirectToHttps": true },
                { "Name": "web", "Endpoint": "{{any}}:443", "Tls": "Implicit" }
              ]
            },
        """;

    /// <param name="rspamd">Comments the line out, or is empty.</param>
    private static string Recommended(string rspamd)
    {
        const string Rspamd = """{ "Milter": "127.0.0.1:11332", "Url": "http://127.0.0.1:11334" }""";
        List<string> lines = [];
        foreach (var (name, section) in RecommendedSettings.ToSections())
        {
            lines.AddRange($"\"{name}\": {section},".Split('\n'));
        }

        lines.Insert(lines.IndexOf("\"Junk\": {") + 1, $"  {rspamd}\"Rspamd\": {Rspamd},");
        return string.Join('\n', lines.Select(static line => $"    {line}"));
    }

    private static string CertificateEntry(CertificateFiles? certificate) => certificate is null ? CertificateExample
        : $$"""{ "CertificateFile": {{Json(certificate.CertificateFile)}}, """
            + $$""" "KeyFile": {{Json(certificate.KeyFile)}} }""".TrimStart();

    private static string Json(string? text) =>
        text is null ? "null" : $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
}
