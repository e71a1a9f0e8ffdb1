using System.Text;
using MailCluster.Frontend.Certificates;
using MailCluster.Frontend.Options;
using MailCluster.Remote.Certificates;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.Certificates;

public sealed class AcmeSettingsTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("mailcluster-test-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("Acme:DirectoryUrl=http://ca.test/directory", "https://")]
    [InlineData("Acme:Email=a@x.test,b@x.test", "one mail address")]
    [InlineData("Acme:Names:0=*.example.test", "without wildcards")]
    [InlineData("Acme:Addresses:0=mx.example.test", "IP addresses")]
    [InlineData("Acme:ExternalAccountKeyId=kid-1", "both the key id and the key file")]
    [InlineData("Web:Bindings:0:RedirectToHttps=true", "unless Tls is None")]
    public void A_wrong_setting_is_refused_with_what_is_allowed(string setting, string allowed)
    {
        var refused = Assert.Throws<ConfigurationFaultException>(() => AcmeRig.Options(_folder.FullName, setting));

        Assert.Contains(allowed, Assert.Single(refused.Faults).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_names_of_the_host_are_fully_qualified_and_in_ascii()
    {
        var settings = AcmeSettings.Of(AcmeRig.Options(
            _folder.FullName, "Node:Name=pod-0", "Outbound:Exchangers:0=MX.Example.test", "Acme:Names:0=Bücher.test."));

        Assert.Equal(["mx.example.test", "xn--bcher-kva.test"], settings!.HostNames);
    }

    [Theory]
    [InlineData("127.0.0.1:80", "Web:Bindings:0:Name=plain", true)]
    [InlineData("127.0.0.1:80", "Web:Bindings:0:ForwardedHeadersFrom:0=10.0.0.0/8", false)]
    [InlineData("127.0.0.1:8081", "Web:Bindings:0:Name=plain", false)]
    public void Port_80_redirects_by_default(string endpoint, string setting, bool redirects) => Assert.Equal(
        redirects,
        AcmeRig.Options(_folder.FullName, $"Web:Bindings:0:Endpoint={endpoint}", "Web:Bindings:0:Tls=None", setting)
            .Web.Bindings[0].RedirectToHttps);

    [Theory]
    [InlineData("-_8", "utf-8")]
    [InlineData("+/8=\r\n", "utf-8")]
    [InlineData(" -_8\n", "utf-16")]
    public void The_external_account_key_is_read_in_common_file_formats(string text, string encoding)
    {
        var file = Path.Combine(_folder.FullName, "key");
        File.WriteAllText(file, text, Encoding.GetEncoding(encoding));
        var options = new AcmeOptions { ExternalAccountKeyId = "kid-1", ExternalAccountKeyFile = file };

        Assert.Equal([0xFB, 0xFF], AcmeFiles.ReadExternalAccount(options)!.MacKey);
    }

    [Theory]
    [InlineData("")]
    [InlineData("key: \"abc\"")]
    public void A_file_with_other_content_is_named_in_the_error(string text)
    {
        var file = Path.Combine(_folder.FullName, "other");
        File.WriteAllText(file, text);
        var options = new AcmeOptions { CaFile = file, ExternalAccountKeyId = "kid-1", ExternalAccountKeyFile = file };

        Assert.All(
            [
                Assert.Throws<CertificateException>(() => AcmeFiles.ReadAuthorities(options)),
                Assert.Throws<CertificateException>(() => AcmeFiles.ReadExternalAccount(options)),
            ],
            error => Assert.Contains($"{file} must contain", error.Message, StringComparison.Ordinal));
    }
}
