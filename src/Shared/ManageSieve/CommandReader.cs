using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace MailCluster.Shared.ManageSieve;

/// <summary>An atom, a number or a string in a command.</summary>
internal readonly record struct CommandWord(byte[] Bytes, bool IsString)
{
    /// <summary>The word as text. Null if it is not UTF-8.</summary>
    public string? Text => Utf8.IsValid(Bytes) ? Encoding.UTF8.GetString(Bytes) : null;

    /// <summary>The word as a 32-bit unsigned number, or null.</summary>
    public uint? Number => IsString ? null : CommandReader.ParseNumber(Bytes);
}

/// <summary>
/// Collects the words of one command from its lines and literals (RFC 5804 §4). After an error it still reports each
/// literal, so that the text of a script is never read as commands.
/// </summary>
internal sealed class CommandReader
{
    /// <summary>The name of a command and two arguments.</summary>
    private const int WordsMax = 3;

    private readonly List<CommandWord> _words = new(WordsMax);

    public IReadOnlyList<CommandWord> Words => _words;

    /// <summary>The response to the first error in the command, or null.</summary>
    public ManageSieveEffect.Reply? Error { get; private set; }

    /// <summary>The number of literals that the command has announced so far.</summary>
    public int Literals { get; private set; }

    /// <summary>Reads the next line of the command.</summary>
    /// <returns>The size of the literal that follows, or null if the command is complete.</returns>
    public uint? AddLine(ReadOnlySpan<byte> line)
    {
        var literal = TakeLiteralSize(ref line);
        while (Error is null && (line = line.TrimStart((byte)' ')) is [var first, ..])
        {
            if (first == '"')
            {
                TakeQuoted(ref line);
            }
            else
            {
                var length = line.IndexOf((byte)' ') is >= 0 and var space ? space : line.Length;
                Add(new(line[..length].ToArray(), IsString: false));
                line = line[length..];
            }
        }

        Literals += literal is null ? 0 : 1;
        return literal;
    }

    public void AddLiteral(byte[] bytes) => Add(new(bytes, IsString: true));

    public void Refuse(ManageSieveEffect.Reply error) => Error ??= error;

    public static uint? ParseNumber(ReadOnlySpan<byte> digits) =>
        !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9') && Utf8Parser.TryParse(digits, out uint number, out _)
            ? number : null;

    /// <summary>
    /// Removes "{n+}" from the end of the line. Clients written for drafts of the RFC leave out the plus sign, and do
    /// not wait for the server either. A size that is too large for the grammar counts as the largest one.
    /// </summary>
    private static uint? TakeLiteralSize(ref ReadOnlySpan<byte> line)
    {
        var open = line.LastIndexOf((byte)'{');
        if (open < 0 || line[^1] != '}')
        {
            return null;
        }

        var digits = line[(open + 1)..^(line[^2] == '+' ? 2 : 1)];
        if (digits.IsEmpty || digits.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
        {
            return null;
        }

        line = line[..open];
        return ParseNumber(digits) ?? uint.MaxValue;
    }

    /// <summary>The limit of 1,024 bytes is not enforced, because clients quote whole Kerberos tickets.</summary>
    private void TakeQuoted(ref ReadOnlySpan<byte> line)
    {
        var bytes = new List<byte>();
        for (var i = 1; i < line.Length; i++)
        {
            if (line[i] == '"')
            {
                Add(new([.. bytes], IsString: true));
                line = line[(i + 1)..];
                return;
            }

            if (line[i] is 0 or (byte)'\r' || (line[i] == '\\' && line[++i..] is not [(byte)'"' or (byte)'\\', ..]))
            {
                Refuse(ManageSieveReplies.No("A quoted string contains a character that is not allowed"));
                return;
            }

            bytes.Add(line[i]);
        }

        Refuse(ManageSieveReplies.No("A quoted string has no closing quote"));
    }

    private void Add(CommandWord word)
    {
        if (_words.Count == WordsMax)
        {
            Refuse(ManageSieveReplies.No("The command has too many arguments"));
        }
        else if (Error is null)
        {
            _words.Add(word);
        }
    }
}
