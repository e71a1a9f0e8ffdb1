namespace MailCluster.Shared.Sieve;

/// <summary>The bounds on a script and on one run. A script that exceeds one gets an error that names it.</summary>
internal static class SieveLimits
{
    public const int ScriptBytes = 1024 * 1024;

    /// <summary>Blocks and tests together. RFC 5228 §2.10.7 asks for 15 levels of each.</summary>
    public const int Nesting = 64;

    /// <summary>Levels of scripts, including the first one. RFC 6609 §3.1 asks for three.</summary>
    public const int IncludeDepth = 10;

    public const int Includes = 255;
    public const int Actions = 64;
    public const int Redirects = 10;

    /// <summary>The recipients of all notifications together.</summary>
    public const int NotifiedAddresses = 10;

    public const int HeaderEdits = 256;

    /// <summary>The edited headers among the actions of one script. Each one is a stored copy of the message.</summary>
    public const int HeaderVersions = 8;

    public const int DuplicateKeys = 16;
    public const int Variables = 1024;

    /// <summary>Longer values are truncated (RFC 5229 §6, which asks for 4,000 characters).</summary>
    public const int VariableBytes = 16 * 1024;

    public const int MatchVariables = 100;

    /// <summary>Regular expressions in one script. Each one that has been used keeps an automaton in memory.</summary>
    public const int Patterns = 500;

    /// <summary>The characters and classes of a regular expression, with its repetitions written out.</summary>
    public const int PatternSize = 4000;

    /// <summary>The work allowed for one message, in units of about one compared byte.</summary>
    public const long Work = 500_000_000;
}
