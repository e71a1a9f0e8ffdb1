using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Commands;

/// <summary>Whether a pass deletes what the source no longer has.</summary>
internal enum Mirroring
{
    Off,

    /// <summary>A large deletion needs a confirmation.</summary>
    On,

    Confirmed,
}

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

    private readonly Option<bool> _mirror = new("--mirror")
    {
        Description = "Also deletes the imported messages and folders that the source no longer has",
    };

    private readonly Option<bool> _yes = new("--yes", "-y")
    {
        Description = "Lets --mirror delete a large part of a mailbox without asking",
    };

    private readonly Option<bool> _sameSource = SameSourceOption();

    /// <param name="isOneMailbox">False if the command accepts a list of accounts instead of --mailbox.</param>
    /// <param name="canMirror">False if the source cannot tell which messages were deleted.</param>
    public ImportOptions(Command command, bool isOneMailbox = true, bool canMirror = true)
    {
        _mailbox.Required = isOneMailbox;
        command.Add(_mailbox);
        command.Add(_dryRun);
        if (canMirror)
        {
            command.Add(_mirror);
            command.Add(_yes);
            command.Add(_sameSource);
        }

        command.Add(_json);
        Target.AddTo(command);
    }

    public Option<string?> Mailbox => _mailbox;

    public AdminTarget Target { get; } = new();

    public static Option<bool> SameSourceOption() => new(SourceClaims.Option)
    {
        Description = "Lets one source go into several mailboxes, and follows links into other Maildirs",
    };

    public SourceSharing SharingOf(ParseResult arguments) => arguments.GetValue(_sameSource) ? SourceSharing.Allowed
        : MailboxOf(arguments) is null ? SourceSharing.Refused : SourceSharing.WithinDomain;

    /// <summary>Returns null if a list of accounts was given instead.</summary>
    public string? MailboxOf(ParseResult arguments) => arguments.GetValue(_mailbox);

    public bool IsDryRun(ParseResult arguments) => arguments.GetValue(_dryRun);

    public Mirroring MirroringOf(ParseResult arguments) =>
        !arguments.GetValue(_mirror) ? Mirroring.Off : arguments.GetValue(_yes) ? Mirroring.Confirmed : Mirroring.On;

    public bool IsJson(ParseResult arguments) => arguments.GetValue(_json);
}
