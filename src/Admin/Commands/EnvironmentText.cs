namespace MailCluster.Admin.Commands;

/// <summary>
/// Reads environment variables. A value that was filled from a file, as container secrets are, often ends in a newline
/// and may start with a byte order mark.
/// </summary>
internal static class EnvironmentText
{
    public const char ByteOrderMark = '\uFEFF';

    /// <summary>Returns the value without surrounding white space, or null if it is unset or blank.</summary>
    public static string? Value(string variable) => Password(variable)?.Trim() is { Length: > 0 } value ? value : null;

    /// <summary>Keeps spaces, which may be part of a password. Returns null if the value is unset or empty.</summary>
    public static string? Password(string variable) =>
        Environment.GetEnvironmentVariable(variable)?.TrimStart(ByteOrderMark).Trim('\r', '\n') is { Length: > 0 } value
            ? value : null;
}
