using System.Diagnostics;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Accounts.Ldap;

/// <summary>
/// Samba as the domain controller of smith.test, in a network namespace of its own, because its ports are fixed.
/// </summary>
internal sealed class Samba : IDisposable
{
    private const string AdministratorPassword = "Admin-pass-1";

    private readonly Workplace _place = new();
    private readonly NodeNetwork _network;
    private readonly Process? _process;

    public Samba(DirectoryAuthority authority)
    {
        Tool.RequireRoot();
        Tool.Require("samba", "samba-tool", "ldapmodify");
        _network = new NodeNetwork(1);
        try
        {
            Tool.Run("cp", "-a", Provisioned() + "/.", _place.Folder);
            authority.Write(_place, "dc1.smith.test", Address);
            string[] folders = ["lock directory", "cache directory", "pid directory"];
            _place.Write("smb.conf", $"""
                [global]
                netbios name = DC1
                realm = SMITH.TEST
                workgroup = SMITH
                server role = active directory domain controller
                server services = ldap
                interfaces = eth0
                bind interfaces only = yes
                {string.Join('\n', folders.Select(name => $"{name} = {_place.Folder}"))}
                private dir = {_place.File("private")}
                state directory = {_place.File("state")}
                ncalrpc dir = {_place.File("ncalrpc")}
                log file = {_place.File("log")}
                tls certfile = {_place.File("cert.pem")}
                tls keyfile = {_place.File("key.pem")}
                tls cafile = {_place.File("ca.pem")}
                """);
            string[] words =
            [
                .. _network.WrapperOf(1), "samba", "-F", "--no-process-group", "-M", "single", "-s",
                _place.File("smb.conf"),
            ];
            _process = Process.Start(new ProcessStartInfo(words[0], words[1..]) { RedirectStandardInput = true });
            Until.True(
                () => Modify("").ExitCode == 0, "Samba answers", state: () => File.ReadAllText(_place.File("log")));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Address => _network.AddressOf(1);

    /// <summary>Runs samba-tool on the server's database.</summary>
    public void Manage(params string[] words) => RunTool([.. words, "-s", _place.File("smb.conf")]);

    /// <param name="ldif">BASE stands for the container of the users.</param>
    public void Change(string ldif)
    {
        ToolResult result = Modify(ldif.Replace("BASE", "CN=Users,DC=smith,DC=test", StringComparison.Ordinal) + "\n");
        Assert.True(result.ExitCode == 0, result.Output);
    }

    public void Dispose()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.WaitForExit();
        _process?.Dispose();
        _network.Dispose();
        _place.Dispose();
    }

    /// <summary>Provisioning is slow on a busy machine, so its result is kept for later test runs.</summary>
    private string Provisioned()
    {
        string version =
            string.Concat(Tool.Run("/usr/sbin/samba", "--version").Where(one => char.IsDigit(one) || one == '.'));
        string cache = Path.Combine(Path.GetTempPath(), $"mailcluster-samba-{version}");
        if (!Directory.Exists(cache))
        {
            string fresh = $"{cache}.{Environment.ProcessId}";
            RunTool(
                "domain", "provision", $"--targetdir={fresh}", "--realm=SMITH.TEST", "--domain=SMITH",
                "--server-role=dc",
                "--dns-backend=NONE", "--host-name=dc1", "--host-ip=127.0.0.1", $"--adminpass={AdministratorPassword}",
                "--option=interfaces=lo", "--option=bind interfaces only=yes", "--configfile=/dev/null", "--quiet");
            Directory.Move(fresh, cache);
        }

        return cache;
    }

    private void RunTool(params string[] arguments)
    {
        string[] words = [.. _network.WrapperOf(1), "samba-tool", .. arguments];
        ProcessStartInfo start = new(words[0], words[1..]) { RedirectStandardError = true };
        using Process tool = Process.Start(start)!;
        Task<string> errors = tool.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        Assert.True(tool.WaitForExit(TimeSpan.FromMinutes(10)), $"samba-tool {arguments[0]} did not end");
        Assert.True(tool.ExitCode == 0, errors.GetAwaiter().GetResult());
    }

    private ToolResult Modify(string ldif)
    {
        ProcessStartInfo start = new(
            "ldapmodify",
            ["-a", "-x", "-H", $"ldaps://{Address}", "-D", "Administrator@smith.test", "-w", AdministratorPassword]);
        start.Environment["LDAPTLS_CACERT"] = _place.File("ca.pem");
        start.Environment["LDAPSASL_NOCANON"] = "on";
        return Tool.Try(start, ldif);
    }
}
