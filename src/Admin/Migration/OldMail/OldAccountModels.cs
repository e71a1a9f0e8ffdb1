using System.ComponentModel;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Autoconfig;

namespace MailCluster.Admin.Migration.OldMail;

internal sealed record OldServerQuery(
    [property: Description("The user's address at the old provider")] string OldAddress);

internal sealed record OldServerView(
    [property: Description("HOST:PORT, or null if the domain announces no server but this host")] string? Server,
    [property: Description("The login name on that server")] string User,
    [property: Description("Only DNS names the server, and it is outside the domain. Show it before you send a login")]
    bool NeedsConfirmation,
    [property: Description("gmail or icloud, which need an app password; microsoft, which takes no password; or null")]
    string? Provider)
{
    /// <summary>The login name of any address in the domain, with the placeholders of autoconfig.</summary>
    internal string LoginPattern { get; init; } = AutoconfigReader.WholeAddress;

    /// <summary>Returns why the server cannot be used without asking the user, or null.</summary>
    public Refusal? FindObstacle()
    {
        if (Server is null)
        {
            return OldServerOperations.NotFound;
        }

        if (Provider == KnownProvider.Microsoft.Name)
        {
            return OldServerOperations.Microsoft;
        }

        if (NeedsConfirmation)
        {
            return Refusal.Invalid(
                "The server", $"The domain's DNS records name {Server}. If that is right, enter it as the server.");
        }

        return null;
    }
}

/// <summary>One row of a list of accounts.</summary>
internal sealed record OldAccount(
    [property: Description("The user who gets the mail")] string Address,
    string Password,
    [property: Description("The address at the old provider. Default: the login name, or the user's address")]
    string? OldAddress = null,
    [property: Description("The login name on the old server. Default: the old address")] string? User = null,
    [property: Description("HOST or HOST:PORT. Default: the server that the old address's domain announces")]
    string? Server = null,
    [property: Description("It is repeated in the result")] int Line = 0)
{
    /// <summary>Leaves the password out.</summary>
    public override string ToString() => Address;
}

internal sealed record OldAccountList(
    IReadOnlyList<OldAccount> Accounts,
    [property: Description("Checks the users and finds the servers, but starts nothing")] bool DryRun = false);

internal sealed record OldAccountResult(
    int Line,
    string Address,
    string? Server,
    string User,
    [property: Description("started, ready (in a dry run), running (from an earlier start) or refused")] string State,
    [property: Description("Why the row is refused")] string? Reason = null)
{
    public const string Started = "started";
    public const string Ready = "ready";
    public const string Running = "running";
    public const string Refused = "refused";
}

internal sealed record OldAccountResults(IReadOnlyList<OldAccountResult> Items);
