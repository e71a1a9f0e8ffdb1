using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using MailCluster.Testing.Alerts;
using Xunit;

namespace MailCluster.Integration.Alerts;

/// <summary>Plays the metrics of a node that gets no certificate by ACME to the shipped alert rules.</summary>
[Trait("Group", "certificates")]
public sealed class CertificateAlertTests
{
    [Fact]
    [Trait("Tier", "drill")]
    public void A_CA_that_cannot_be_reached_fires_for_a_first_certificate_and_for_a_renewal()
    {
        using AlertSite site = new();
        site.Settings.Root["Web"] = JsonNode.Parse("""
            { "Bindings": [
                { "Name": "web", "Endpoint": "127.0.0.1:0" },
                { "Name": "plain", "Endpoint": "127.0.0.1:0", "Tls": "None", "RedirectToHttps": true } ] }
            """);
        site.Settings.SeedUsers = 0;
        using Pebble pebble = new();
        pebble.Configure(site.Settings);
        pebble.Point("127.0.0.1", "mx1.example.test");
        AlertForecast alerts = site.Start();

        site.WaitForMetric("mailcluster_acme_names{state=\"failed\"}");
        Assert.Contains("MailClusterCertificatesStuck", alerts.FiringAfter(375));

        pebble.Start(site.Node.Endpoint("plain").Port, site.Node.Endpoint("web").Port);
        site.WaitForMetric("mailcluster_acme_names{state=\"valid\"}");
        Assert.Equal(0, site.Node.Stop());

        // Nine tenths of the lifetime have passed, and the CA is at an address that does not answer.
        site.Execute("""
            UPDATE certificate SET due = 0,
                not_before = not_before - (not_after - not_before) * 9 / 10,
                not_after = not_after - (not_after - not_before) * 9 / 10
            """);
        site.Settings.Root["Acme"]!["DirectoryUrl"] = $"https://{FreePort.OnLoopback()}/dir";
        alerts = site.Start();

        site.WaitForMetric("mailcluster_acme_names{state=\"expiring\"}");
        Assert.Contains("MailClusterCertificatesNotRenewed", alerts.FiringAfter(65));
    }
}
