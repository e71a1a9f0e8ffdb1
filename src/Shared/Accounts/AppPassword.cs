namespace MailCluster.Shared.Accounts;

/// <summary>
/// A separate password for one device or application. All app passwords of an account share the salt and iteration
/// count of its main password, because SCRAM sends both to the client before the server knows which password it uses.
/// </summary>
/// <param name="Number">Identifies the app password within its account. Numbers are never reused.</param>
/// <param name="LastUsed">
/// The time of the last login, accurate to the hour; null if the password was never used.
/// </param>
public sealed record AppPassword(
    int Number, string Name, ScramKeys Keys, DateTimeOffset Created, DateTimeOffset? LastUsed)
{
    /// <summary>The maximum number of app passwords per account. A login may have to check all of them.</summary>
    public const int CountMax = 25;

    /// <summary>The maximum length of a name, in characters.</summary>
    public const int NameLengthMax = 64;
}
