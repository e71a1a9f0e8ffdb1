using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using MailCluster.LoadTest.Judging;
using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Reporting;

/// <summary>Formats a run's output as JSON lines, each with a "kind" field. Latencies are in milliseconds.</summary>
public static class LoadJsonLines
{
    public static string Second(RunSecond second) => Write(json =>
    {
        json.WriteString("kind", "second");
        json.WriteNumber("at", Math.Round(second.At, 3));
        json.WriteNumber("connections", second.OpenConnections);
        json.WriteNumber("busy", Math.Round(second.Busy, 4));
        json.WriteNumber("lag", second.Lag / 1000.0);
        if (!double.IsNaN(second.ServerCpu))
        {
            json.WriteNumber("serverCpu", Math.Round(second.ServerCpu, 4));
            json.WriteNumber("serverMemory", second.ServerMemory);
        }

        json.WriteStartArray("clients");
        foreach (var row in second.Operations)
        {
            json.WriteStartObject();
            json.WriteString("client", row.Client);
            json.WriteNumber("arrived", row.Arrived);
            json.WriteNumber("done", row.Done);
            json.WriteNumber("failed", row.Failed);
            json.WriteNumber("open", row.InFlight);
            json.WriteNumber("octets", row.Octets);
            json.WriteNumber("p50", row.P50 / 1000.0);
            json.WriteNumber("p99", row.P99 / 1000.0);
            json.WriteNumber("max", row.Max / 1000.0);
            WriteLatencies(json, row.Latencies);
            json.WriteNumber("refused", row.Refused);
            json.WriteNumber("refusedP99", row.RefusedP99 / 1000.0);
            json.WriteNumber("refusedMax", row.RefusedMax / 1000.0);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    });

    public static string Happened(string text) => Write(json =>
    {
        json.WriteString("kind", "happened");
        json.WriteString("text", text);
    });

    public static string Verdict(LedgerVerdict verdict) => Write(json =>
    {
        json.WriteString("kind", "verdict");
        WriteVerdict(json, verdict);
    });

    public static string End(LoadResult result) => Write(json =>
    {
        json.WriteString("kind", "end");
        json.WriteString("scenario", result.Scenario.Name);
        json.WriteString("run", result.Run);
        json.WriteString("ledger", result.LedgerPath);
        json.WriteNumber("seconds", result.Seconds.Count);
        if (!double.IsNaN(result.ServerCpuSeconds))
        {
            json.WriteNumber("serverCpuSeconds", Math.Round(result.ServerCpuSeconds, 4));
        }

        json.WriteNumber("rest", Math.Round(result.Rest.TotalSeconds, 3));
        WriteOperations(json, result.Operations);
        WriteCommandsAndSteps(json, result);
        WriteJudgement(json, result);
        json.WriteStartArray("reasons");
        foreach (var reason in result.Reasons)
        {
            json.WriteStartObject();
            json.WriteString("client", reason.Client);
            json.WriteString("stage", reason.Stage);
            json.WriteString("reason", reason.Reason);
            json.WriteNumber("count", reason.Count);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("contradictions");
        foreach (var contradiction in result.Contradictions)
        {
            json.WriteStringValue(contradiction);
        }

        json.WriteEndArray();
        json.WriteStartArray("bottlenecks");
        foreach (var bottleneck in result.Bottlenecks)
        {
            json.WriteStringValue(bottleneck);
        }

        json.WriteEndArray();
        if (result.Verdict is { } verdict)
        {
            json.WriteStartObject("verdict");
            WriteVerdict(json, verdict);
            json.WriteEndObject();
        }
    });

    private static void WriteOperations(Utf8JsonWriter json, IEnumerable<OperationTotal> operations)
    {
        json.WriteStartArray("clients");
        foreach (var operation in operations)
        {
            json.WriteStartObject();
            json.WriteString("client", operation.Client);
            json.WriteNumber("arrived", operation.Arrived);
            json.WriteNumber("done", operation.Done);
            json.WriteNumber("failed", operation.Failed);
            json.WriteNumber("notBegun", operation.NotBegun);
            json.WriteNumber("left", operation.LeftOver);
            json.WriteNumber("octets", operation.Octets);
            WritePercentiles(json, operation.Latency);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WritePercentiles(Utf8JsonWriter json, LatencyHistogram latency)
    {
        foreach (var (name, share) in new[] { ("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p999", 0.999) })
        {
            json.WriteNumber(name, latency.Percentile(share) / 1000.0);
        }

        json.WriteNumber("max", latency.Max / 1000.0);
    }

    private static void WriteCommandsAndSteps(Utf8JsonWriter json, LoadResult result)
    {
        json.WriteStartArray("commands");
        foreach (var command in result.Commands)
        {
            json.WriteStartObject();
            json.WriteString("client", command.Client);
            json.WriteString("command", command.Command);
            json.WriteNumber("done", command.Latency.Count);
            json.WriteNumber("failed", command.Failed);
            WritePercentiles(json, command.Latency);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("steps");
        foreach (var step in result.Steps)
        {
            json.WriteStartObject();
            json.WriteNumber("step", step.Number);
            json.WriteNumber("from", Math.Round(step.From, 3));
            json.WriteNumber("to", Math.Round(step.To, 3));
            WriteOperations(json, step.Operations);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteJudgement(Utf8JsonWriter json, LoadResult result)
    {
        var judgement = Judgement.Of(result);
        json.WriteNumber("exitCode", judgement.ExitCode);
        if (result.Fault is { } fault)
        {
            json.WriteString("fault", fault);
        }

        json.WriteStartArray("failures");
        foreach (var failure in judgement.Failures())
        {
            json.WriteStringValue(failure.Text);
        }

        json.WriteEndArray();
        if (result.Capacity is { Step: > 0 } capacity)
        {
            json.WriteNumber("capacity", Math.Round(capacity.Rate, 3));
        }
    }

    /// <summary>Writes the buckets as [[upper bound in milliseconds, count], …].</summary>
    private static void WriteLatencies(Utf8JsonWriter json, ImmutableArray<(long UpTo, long Count)> latencies)
    {
        json.WriteStartArray("latencies");
        foreach (var (upTo, count) in latencies.IsDefault ? [] : latencies)
        {
            json.WriteStartArray();
            json.WriteNumberValue(upTo / 1000.0);
            json.WriteNumberValue(count);
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    private static void WriteVerdict(Utf8JsonWriter json, LedgerVerdict verdict)
    {
        json.WriteBoolean("green", verdict.IsGreen);
        json.WriteNumber("acknowledged", verdict.Acknowledged);
        json.WriteNumber("copies", verdict.Copies);
        json.WriteNumber("found", verdict.Found);
        json.WriteNumber("removed", verdict.Removed);
        json.WriteNumber("undecided", verdict.Undecided);
        json.WriteNumber("inSpool", verdict.InSpool);
        json.WriteNumber("unacknowledged", verdict.Unacknowledged);
        json.WriteBoolean("runFinished", verdict.RunFinished);
        json.WriteNumber("findings", verdict.FindingCount);
        json.WriteStartArray("wrong");
        foreach (var finding in verdict.Findings)
        {
            json.WriteStartObject();
            json.WriteString("finding", finding.Kind.ToString());
            json.WriteString("user", finding.User);
            json.WriteNumber("number", finding.Number);
            json.WriteString("text", finding.Text);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static string Write(Action<Utf8JsonWriter> content)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            content(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}
