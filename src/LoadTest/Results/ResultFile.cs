using System.Text.Json;
using MailCluster.LoadTest.Judging;
using MailCluster.LoadTest.Scenarios;
using MailCluster.Shared.Text;

namespace MailCluster.LoadTest.Results;

/// <summary>Writes and reads the file of "--result". It holds no password.</summary>
internal static class ResultFile
{
    public const int Version = 1;

    private const string Format = "mailcluster-load-result";

    public static void Write(string path, LoadResult result) => OutputFile.Write(path, "result", Make(result));

    public static byte[] Make(LoadResult result)
    {
        var scenario = result.Scenario with { Users = result.Scenario.Users with { Password = null } };
        var document = new ResultDocument(Format, Version, Judgement.Of(result), result with { Scenario = scenario });
        return JsonSerializer.SerializeToUtf8Bytes(document, ResultJson.Of<ResultDocument>());
    }

    public static LoadResult Read(string path)
    {
        try
        {
            return Parse(File.ReadAllBytes(path), path);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new LoadFaultException($"The result {path} cannot be read: {exception.Message}");
        }
    }

    /// <param name="name">The name of the file, for error messages.</param>
    public static LoadResult Parse(byte[] saved, string name)
    {
        var json = SavedJson.Read(saved, out _);
        if (json.AsSpan().IndexOf("\"mailcluster-load-result\""u8) < 0)
        {
            throw new LoadFaultException($"{name} is not a result. \"mailcluster load --result FILE\" writes one.");
        }

        try
        {
            using var document = JsonDocument.Parse(json);
            var version = document.RootElement.GetProperty("version").GetInt32();
            if (version != Version)
            {
                throw new LoadFaultException(
                    $"The result {name} has format version {version}, but this program reads version {Version}. "
                    + "Use the release that wrote it.");
            }

            var result = document.Deserialize(ResultJson.Of<ResultDocument>())!.Measurements;
            return IsConsistent(result) ? result : throw new JsonException("Its parts do not fit together.");
        }
        catch (Exception exception) when (exception is JsonException or FormatException or KeyNotFoundException
            or InvalidOperationException or NullReferenceException)
        {
            throw new LoadFaultException($"The result {name} is incomplete or damaged: {exception.Message}");
        }
    }

    /// <summary>Reports find a group's rows by position.</summary>
    private static bool IsConsistent(LoadResult result)
    {
        var names = result.Scenario.Clients.Select(client => client.Name).ToArray();
        return result.Part is { Index: >= 0, Count: <= RunPart.CountMax }
            && result.Part.Index < result.Part.Count
            && result.Operations.Select(operation => operation.Client).SequenceEqual(names)
            && result.Operations.All(operation => operation.Done == operation.Latency.Count)
            && result.Seconds.All(second => second.Operations.Select(row => row.Client).SequenceEqual(names))
            && result.Seconds.All(second => double.IsFinite(second.At) && second.At >= 0)
            && result.Commands.All(command => names.Contains(command.Client))
            && result.Steps.All(step => step.Operations.All(operation => names.Contains(operation.Client)));
    }
}
