using System.Buffers;
using System.Globalization;

namespace MailCluster.Admin.Diagnosis.ProtocolLogging;

/// <summary>How far a reader has come in each node's part of a log. Its text is "a1b2c3-120.d4e5f6-7".</summary>
internal sealed class ProtocolCursor
{
    /// <summary>A cursor with this many parts still fits into a question to the other nodes.</summary>
    private const int PartsMax = 150;

    private const int InstanceLength = 6;

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

    /// <summary>The parts that have answered lately come last.</summary>
    private readonly List<(string Instance, long Position)> _parts = [];

    /// <summary>Returns null if the text is not a cursor. An empty text is the start of the log.</summary>
    public static ProtocolCursor? Parse(string text)
    {
        var cursor = new ProtocolCursor();
        foreach (var part in text.Split('.', StringSplitOptions.RemoveEmptyEntries))
        {
            if (part.Split('-') is not [{ Length: InstanceLength } instance, var number]
                || instance.AsSpan().ContainsAnyExcept(HexDigits)
                || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var position))
            {
                return null;
            }

            cursor.Advance(instance, position);
        }

        return cursor;
    }

    /// <summary>Returns null if the reader has not read this part yet.</summary>
    public long? Find(string instance)
    {
        var index = _parts.FindIndex(part => part.Instance == instance);
        return index < 0 ? null : _parts[index].Position;
    }

    public void Advance(string instance, long position)
    {
        _parts.RemoveAll(part => part.Instance == instance);
        _parts.Add((instance, position));
        if (_parts.Count > PartsMax)
        {
            _parts.RemoveAt(0);
        }
    }

    public override string ToString() =>
        string.Join('.', _parts.Select(static part => FormattableString.Invariant($"{part.Instance}-{part.Position}")));
}
