using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Import.Commands;

/// <summary>The options shared by all mail import commands.</summary>
internal sealed class ImportOptions
{
    private readonly Option<string?> _mailbox = new("--mailbox")
    {
        Description = "The address (name@domain) of the existing user to import into",
    };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Reads the source and reports what would be imported, without writing anything",
    };

    private readonly Option<bool> _json = new("--json") { Description = "Prints the result as JSON, without progress" };

    /// <param name="isOneMailbox">False if the command accepts a list of accounts instead of --mailbox.</param>
    public ImportOptions(Command command, bool isOneMailbox = true)
    {
        _mailbox.Required = isOneMailbox;
        command.Add(_mailbox);
        command.Add(_dryRun);
        command.Add(_json);
        Target.AddTo(command);
    }

    public Option<string?> Mailbox => _mailbox;

    public AdminTarget Target { get; } = new();

    /// <summary>Returns null if a list of accounts was given instead.</summary>
    public string? MailboxOf(ParseResult arguments) => arguments.GetValue(_mailbox);

    public bool IsDryRun(ParseResult arguments) => arguments.GetValue(_dryRun);

    public bool IsJson(ParseResult arguments) => arguments.GetValue(_json);
}
