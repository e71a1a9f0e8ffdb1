using System.Diagnostics;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Accounts.Ldap;

/// <summary>OpenLDAP on loopback, for dc=NAME,dc=test. A search without paging fails after 500 entries.</summary>
internal sealed class Slapd : IDisposable
{
    public const string Reader = "cn=reader,dc=test";
    public const string ReaderPassword = "reader-secret";

    private readonly Workplace _place = new();
    private readonly string _name;
    private Process? _process;

    /// <param name="entries">LDIF, in which BASE stands for the search base.</param>
    /// <param name="settings">Further global lines of slapd.conf.</param>
    public Slapd(DirectoryAuthority authority, string name, string entries, string settings = "")
    {
        Tool.Require("slapd", "ldapmodify");
        _name = name;
        authority.Write(_place, $"ldap.{name}.test");
        string[] schemas = ["core", "cosine", "inetorgperson", "nis", "misc"];
        string configuration = _place.Write("slapd.conf", $"""
            {string.Join('\n', schemas.Select(schema => $"include /etc/ldap/schema/{schema}.schema"))}
            modulepath /usr/lib/ldap
            moduleload back_mdb
            TLSCertificateFile {_place.File("cert.pem")}
            TLSCertificateKeyFile {_place.File("key.pem")}
            sizelimit size.soft=500 size.hard=500 size.prtotal=unlimited
            TLSCACertificateFile {_place.File("ca.pem")}
            {settings}
            database mdb
            suffix dc=test
            rootdn cn=admin,dc=test
            rootpw admin-secret
            directory {_place.Folder}
            dbnosync
            access to attrs=userPassword by anonymous auth
            access to * by users read
            """);
        Tool.Run("/usr/sbin/slapadd", "-q", "-f", configuration, "-l", _place.Write("entries.ldif", Expand($"""
            dn: dc=test
            objectClass: domain

            dn: {Reader}
            objectClass: person
            sn: reader
            userPassword: {ReaderPassword}

            dn: BASE
            objectClass: domain

            {entries}
            """)));
        Start();
    }

    public int Port { get; } = FreePort.Reserve();

    public int TlsPort { get; } = FreePort.Reserve();

    public string Url => $"ldaps://127.0.0.1:{TlsPort}";

    /// <summary>An entry with the password "NAME-secret".</summary>
    public static string User(string name, string address, string more = "") =>
        $"dn: uid={name},BASE\nobjectClass: inetOrgPerson\nobjectClass: inetLocalMailRecipient\ncn: {name}\n"
        + $"sn: {name}\nmail: {address}\nuserPassword: {name}-secret\n{more}\n\n";

    public void Start()
    {
        _process = Process.Start(
            "/usr/sbin/slapd", ["-d", "0", "-f", _place.File("slapd.conf"), "-h", $"ldap://127.0.0.1:{Port} {Url}"]);
        Until.True(() => Modify("").ExitCode == 0, "slapd answers");
    }

    public void Stop()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }

    public void Change(string ldif)
    {
        ToolResult result = Modify(Expand(ldif));
        Assert.True(result.ExitCode == 0, result.Output);
    }

    public void Dispose()
    {
        Stop();
        _place.Dispose();
    }

    private string Expand(string ldif) => ldif.Replace("BASE", $"dc={_name},dc=test", StringComparison.Ordinal) + "\n";

    private ToolResult Modify(string ldif) => Tool.Try(
        "ldapmodify", ldif, "-a", "-x", "-H", $"ldap://127.0.0.1:{Port}", "-D", "cn=admin,dc=test",
        "-w", "admin-secret");
}
