using System.Collections.Immutable;
using MailCluster.Shared.Sieve;
using static System.FormattableString;

namespace MailCluster.Actors.Sieve;

/// <summary>The rules for storing a script. Each method returns null if there is no objection.</summary>
internal static class ScriptRules
{
    public const int ScriptsMax = 100;

    /// <summary>The size of all scripts of one owner.</summary>
    public const int TotalBytesMax = 4 * SieveLimits.ScriptBytes;

    public static readonly SieveOutcome NotFound = new(SieveStatus.NotFound, "There is no script with this name.");

    public static readonly SieveOutcome AlreadyExists =
        new(SieveStatus.AlreadyExists, "A script with this name already exists.");

    public static readonly SieveOutcome Active =
        new(SieveStatus.Active, "The active script cannot be removed. Deactivate it first.");

    public static readonly SieveOutcome Replaced =
        new(SieveStatus.Active, "An unchecked script cannot replace the active one.");

    /// <summary>"." and ".." could not be named in a URL.</summary>
    public static SieveOutcome? CheckName(string name) => SieveScript.IsName(name) && name is not ("." or "..") ? null
        : new(
            SieveStatus.BadName,
            "A script name has 1 to 256 characters and no slash or control character, and is not \".\" or \"..\".");

    public static SieveOutcome? CheckSize(long size) => size <= SieveLimits.ScriptBytes ? null : new(
        SieveStatus.TooLarge, Invariant($"A script may have at most {SieveLimits.ScriptBytes} bytes."));

    /// <param name="stored">The owner's scripts. One of the same name would be replaced.</param>
    public static SieveOutcome? CheckSpace(ImmutableArray<SieveScriptInfo> stored, string name, long size)
    {
        var others = stored.RemoveAll(script => script.Name == name);
        if (others.Length >= ScriptsMax)
        {
            return new(SieveStatus.TooManyScripts, Invariant($"At most {ScriptsMax} scripts can be stored."));
        }

        return others.Sum(static script => script.Size) + size <= TotalBytesMax ? null : new(
            SieveStatus.OverQuota, Invariant($"All scripts together may have at most {TotalBytesMax} bytes."));
    }

    /// <summary>An empty script is refused (RFC 5804 §2.6).</summary>
    public static SieveOutcome? CheckBytes(long size) =>
        size == 0 ? new(SieveStatus.Invalid, "The script is empty.") : CheckSize(size);

    public static SieveOutcome? CheckContent(SieveLevel level, string name, ReadOnlySpan<byte> content)
    {
        if (CheckBytes(content.Length) is { } refused)
        {
            return refused;
        }

        _ = SieveScript.Compile(name, level, content, out var error);
        return error is null ? null : new(SieveStatus.Invalid, Invariant($"line {error.Line}: {error.Message}"), error);
    }
}
