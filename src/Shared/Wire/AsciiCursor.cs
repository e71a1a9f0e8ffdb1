using System.Buffers;
using System.Text;

namespace MailCluster.Shared.Wire;

/// <summary>
/// The cursor that the protocol parsers share. A Try method consumes its input or leaves the cursor unchanged. A failed
/// Expect method marks the input as malformed, and all later calls then consume nothing.
/// </summary>
public ref struct AsciiCursor(ReadOnlySpan<byte> text)
{
    private ReadOnlySpan<byte> _rest = text;

    /// <summary>Whether the input has been marked as malformed.</summary>
    public bool IsFaulty { get; private set; }

    /// <summary>Whether all input has been consumed without an error.</summary>
    public readonly bool IsAtEnd => _rest.IsEmpty && !IsFaulty;

    public readonly ReadOnlySpan<byte> Rest => _rest;

    public readonly bool IsNext(byte octet) => !_rest.IsEmpty && _rest[0] == octet;

    public bool TryTake(byte octet)
    {
        if (!IsNext(octet))
        {
            return false;
        }

        _rest = _rest[1..];
        return true;
    }

    /// <summary>Consumes a keyword, ignoring case.</summary>
    public bool TryTakeWord(ReadOnlySpan<byte> word)
    {
        if (_rest.Length < word.Length || !Ascii.EqualsIgnoreCase(_rest[..word.Length], word))
        {
            return false;
        }

        _rest = _rest[word.Length..];
        return true;
    }

    /// <summary>Consumes the longest run of bytes from the set, which may be empty.</summary>
    public ReadOnlySpan<byte> TakeWhile(SearchValues<byte> set)
    {
        var end = _rest.IndexOfAnyExcept(set);
        return Take(end < 0 ? _rest.Length : end);
    }

    /// <param name="count">The number of bytes to consume. It must not exceed the remaining length.</param>
    public ReadOnlySpan<byte> Take(int count)
    {
        var taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }

    /// <returns>The number of spaces skipped.</returns>
    public int SkipSpaces()
    {
        var end = _rest.IndexOfAnyExcept((byte)' ');
        return Take(end < 0 ? _rest.Length : end).Length;
    }

    public bool Expect(byte octet) => TryTake(octet) || Fail();

    public bool ExpectEnd() => IsAtEnd || Fail();

    public bool Fail()
    {
        IsFaulty = true;
        _rest = [];
        return false;
    }
}
