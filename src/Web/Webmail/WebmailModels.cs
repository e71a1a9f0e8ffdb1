using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Access.Webmail;

namespace MailCluster.Web.Webmail;

/// <summary>The settings that webmail reads before a login.</summary>
/// <param name="Console">The public address of the console.</param>
/// <param name="TakesTickets">The console knows the address of webmail.</param>
/// <param name="IsLogin">Webmail sends a browser without a session to the console.</param>
/// <param name="Logo">The path of the logo, which changes with its content.</param>
/// <param name="Texts">Texts for webmail's pages, in the browser's language.</param>
internal sealed record WebmailHost(
    string Console, bool TakesTickets, bool IsLogin, string Name, string Logo, string? Support, WebmailTexts Texts);

internal sealed record WebmailTexts(string Account, string LogIn, string BadTicket);

internal sealed record WebmailIdentity(string Address, string Name);

/// <param name="Identities">The user's own address comes first.</param>
internal sealed record WebmailUser(
    string Address, string Person, string Account, IReadOnlyList<AddressPeriod> Periods,
    IReadOnlyList<WebmailIdentity> Identities)
{
    /// <summary>The language that the user has chosen.</summary>
    public string? Language { get; init; }

    /// <summary>The language of the user's console pages, unless it is English.</summary>
    public string? DefaultLanguage { get; init; }

    /// <summary>The other mailbox that the login name opens.</summary>
    public string? Mailbox { get; init; }

    /// <summary>The password of the session. Only the answer to a ticket has it.</summary>
    public string? Password { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(WebmailHost))]
[JsonSerializable(typeof(WebmailUser))]
[JsonSerializable(typeof(string[]))]
internal sealed partial class WebmailJson : JsonSerializerContext;
