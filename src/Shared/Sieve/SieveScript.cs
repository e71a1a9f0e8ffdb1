using System.Collections.Immutable;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve;

/// <summary>The owner of a script. The scripts of one delivery run in this order.</summary>
internal enum SieveLevel
{
    Host,
    Tenant,
    User,
}

/// <summary>A compiled Sieve script (RFC 5228). Several threads may run it at once.</summary>
/// <param name="Extensions">The capabilities that the script requires.</param>
/// <param name="Patterns">The number of its regular expressions, which take far more memory than their text.</param>
internal sealed record SieveScript(
    string Name, SieveLevel Level, ImmutableArray<SieveNode> Commands, ImmutableHashSet<string> Extensions,
    int Patterns)
{
    /// <summary>The capabilities that a script may require.</summary>
    public static ImmutableArray<string> Capabilities => SieveGrammar.Capabilities;

    /// <summary>The users other than its owner who have saved or activated the script.</summary>
    public ImmutableArray<AccountId> Persons { get; init; } = [];

    /// <returns>The script, or null if it has an error.</returns>
    public static SieveScript? Compile(string name, SieveLevel level, ReadOnlySpan<byte> source, out SieveError? error)
    {
        try
        {
            error = null;
            return new SieveCompiler().Compile(name, level, new SieveParser(SieveLexer.Of(source)).ReadScript());
        }
        catch (SieveException fault)
        {
            error = new(name, fault.Line, fault.Message);
            return null;
        }
    }

    /// <summary>RFC 5804 §1.6. Slashes are excluded too, so that a script can be saved under its name.</summary>
    public static bool IsName(string name) => name.Length is > 0 and <= 256
        && !name.Any(static letter => char.IsControl(letter) || letter is '\u2028' or '\u2029' or '\uFFFD' or '/');
}
