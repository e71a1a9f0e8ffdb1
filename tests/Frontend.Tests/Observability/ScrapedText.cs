using System.Diagnostics.Metrics;
using System.Text;
using MailCluster.Frontend.Observability;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Frontend.Tests.Observability;

/// <summary>Reads metrics as a Prometheus scraper does.</summary>
internal static class ScrapedText
{
    public static PrometheusExporter Export(this IMeterFactory meters) =>
        new(meters, NullLogger<PrometheusExporter>.Instance);

    public static async Task<string> ScrapeAsync(this PrometheusExporter exporter)
    {
        using var text = new MemoryStream();
        await exporter.Registry.CollectAndExportAsTextAsync(text, CancellationToken.None);
        return Encoding.UTF8.GetString(text.ToArray());
    }

    /// <summary>Returns the samples whose names have this prefix, with their HELP and TYPE lines.</summary>
    public static async Task<List<string>> ScrapeAsync(this PrometheusExporter exporter, string start)
    {
        string[] starts = [start, $"# HELP {start}", $"# TYPE {start}"];
        return [.. (await exporter.ScrapeAsync()).Split('\n')
            .Where(line => starts.Any(one => line.StartsWith(one, StringComparison.Ordinal)))];
    }
}
