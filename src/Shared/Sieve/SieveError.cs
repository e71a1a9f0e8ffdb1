namespace MailCluster.Shared.Sieve;

/// <summary>An error in a script, found when it is compiled or when it runs.</summary>
/// <param name="Line">The first line is 1.</param>
internal sealed record SieveError(string Script, int Line, string Message)
{
    public override string ToString() => FormattableString.Invariant($"{Script}: line {Line}: {Message}");
}

/// <summary>Unwinds the compiler or the interpreter, which return it to their callers as a SieveError.</summary>
internal sealed class SieveException(string message, int line = 0) : Exception(message)
{
    /// <summary>0 stands for the line of the current command or test.</summary>
    public int Line => line;

    /// <summary>Whether the script uses a feature that is not enabled. "ihave" postpones such errors.</summary>
    public bool IsUnavailableFeature { get; init; }
}
