using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Deployment.Documents;
using MailCluster.Frontend.Options;
using Xunit;

namespace MailCluster.Deployment.Debian;

/// <summary>
/// Tests the configuration in the Debian and Ubuntu package. tests/Integration installs the package itself.
/// </summary>
public sealed partial class InstalledNodeTests
{
    private static readonly MailClusterOptions Options =
        ProgramOptions.Load(Repository.Read("deploy/debian/mailcluster.json"), []);

    private static IEnumerable<string> Privileged => Options.Ports().Values.Where(port => port < 1024).Order()
        .Select(port => port.ToString(CultureInfo.InvariantCulture));

    [Fact]
    public void The_installed_node_opens_the_standard_mail_ports()
    {
        var mail = Options.Ports().Where(pair => pair.Key != "http").OrderBy(pair => pair.Value)
            .Select(pair => (pair.Key, pair.Value));

        Assert.Equal(
            [
                ("gateway", 25), ("pop3", 110), ("imap", 143), ("submissions", 465), ("submission", 587),
                ("imaps", 993), ("pop3s", 995), ("sieve", 4190),
            ], mail);
    }

    [Fact]
    public void Implicit_tls_listeners_have_names_that_end_in_s() => Assert.All(
        Options.Smtp.Bindings.Select(binding => (binding.Name, binding.Tls))
            .Concat(Options.Pop3.Bindings.Concat(Options.Imap.Bindings).Select(binding => (binding.Name, binding.Tls))),
        binding => Assert.Equal(
            binding.Name.EndsWith('s') ? BindingTls.Implicit : BindingTls.StartTls, binding.Tls));

    [Theory]
    [InlineData("deploy/debian/mailcluster.service", "Ports ", " without being root")]
    [InlineData("docs/install.md", "It listens on", ". Other mail servers")]
    public void Every_port_is_documented(string file, string from, string to)
    {
        var text = Repository.Read(file);
        var start = text.IndexOf(from, StringComparison.Ordinal);
        var sentence = text[start..text.IndexOf(to, start, StringComparison.Ordinal)];

        Assert.Equal(
            Privileged.Order(StringComparer.Ordinal),
            Port().Matches(sentence).Select(match => match.Value).Order(StringComparer.Ordinal));
    }

    [GeneratedRegex(@"\b[0-9]{2,3}\b")]
    private static partial Regex Port();
}
