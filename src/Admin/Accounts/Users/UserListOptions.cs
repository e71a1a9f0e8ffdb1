using System.CommandLine;
using MailCluster.Admin.Accounts.Search;
using MailCluster.Admin.Commands;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Accounts.Users;

/// <summary>The options of "user list" that add columns. Without them, scripts get the same two as ever.</summary>
internal sealed class UserListOptions
{
    private readonly Option<bool> _long = new("--long")
    {
        Description = "Adds the name, last login, storage and second factor; --sort and --state imply it",
    };

    private readonly Option<string?> _sort = new("--sort") { Description = $"Sorts by {UserListRequest.SortForms}" };

    private readonly Option<string?> _state = new("--state")
    {
        Description = $"Lists only users in this state: {UserListRequest.StateForms}",
    };

    public UserListOptions(Command command)
    {
        command.Add(_long);
        command.Add(_sort);
        command.Add(_state);
    }

    public static void Show(Terminal terminal, IEnumerable<FoundUserView> users) => terminal.Table(
        ["User", "Name", "State", "Last login", "Storage", "Second factor"],
        [
            .. users.Select(static user => new[]
            {
                user.Address, user.Name ?? "-",
                user.Suspended ? "suspended" : user.Locked ? "locked" : user.Contained ? "contained"
                    : user.Shared ? "shared mailbox" : user.CanLogIn ? "active" : "no password",
                user.LastLogin is { } time ? TimeText.Write(time) : "-", StorageText.Size(user.Octets),
                user.HasSecondFactor ? "yes" : "no",
            }),
        ],
        "No user matches.");

    /// <summary>Returns null if none of the options is given.</summary>
    public string? QueryOf(ParseResult arguments, string domain) =>
        !arguments.GetValue(_long) && (arguments.GetValue(_sort) ?? arguments.GetValue(_state)) is null ? null
        : new UrlQuery("search/users").Add("domain", domain).Add("sort", arguments.GetValue(_sort))
            .Add("state", arguments.GetValue(_state)).ToString();
}
