using System.Buffers;
using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.History;

/// <summary>
/// The file in the data directory that records a node's last commit position. It is written to a temporary file and
/// renamed, without fsync. That is safe because the commit is already durable in the store, and a stale or missing file
/// never causes the store to be rejected.
/// </summary>
internal sealed class PositionFile(string directory, ILogger log)
{
    private const string Name = "store.position";

    private bool _isFailing;

    public string Directory => directory;

    private string Path => System.IO.Path.Combine(directory, Name);

    /// <summary>Returns null if the file is missing or unreadable.</summary>
    public StorePosition? Read()
    {
        try
        {
            return File.Exists(Path) ? Parse(File.ReadAllText(Path)) : null;
        }
        catch (Exception fault) when (fault is JsonException or IOException or UnauthorizedAccessException
            or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            HistoryLog.Unreadable(log, Path, fault.Message);
            return null;
        }
    }

    /// <summary>If the write fails, the old file stays in place. Mail delivery does not depend on it.</summary>
    /// <returns>False if the file could not be written.</returns>
    public bool Write(StorePosition position)
    {
        try
        {
            var beside = $"{Path}.new";
            _ = System.IO.Directory.CreateDirectory(directory);
            File.WriteAllBytes(beside, Format(position));
            File.Move(beside, Path, overwrite: true);
            _isFailing = false;
            return true;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            if (!_isFailing)
            {
                _isFailing = true;
                HistoryLog.NotWritten(log, Path, fault.Message);
            }

            return false;
        }
    }

    // Without JsonSerializer, whose first use would be a twentieth of a node's start.
    private static StorePosition Parse(string text)
    {
        using var document = JsonDocument.Parse(text);
        var json = document.RootElement;
        return new(
            json.GetProperty("History").ToString(), json.GetProperty("Node").ToString(),
            json.GetProperty("NodeId").GetInt32(), json.GetProperty("Position").GetInt64(),
            json.GetProperty("At").GetDateTimeOffset());
    }

    private static ReadOnlySpan<byte> Format(StorePosition position)
    {
        var octets = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(octets))
        {
            json.WriteStartObject();
            json.WriteString("History", position.History);
            json.WriteString("Node", position.Node);
            json.WriteNumber("NodeId", position.NodeId);
            json.WriteNumber("Position", position.Position);
            json.WriteString("At", position.At);
            json.WriteEndObject();
        }

        octets.Write("\n"u8);
        return octets.WrittenSpan;
    }
}
