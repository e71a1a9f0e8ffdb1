using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Conformance;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Commands;

/// <summary>The options of "conformance" that name the server under test and its configured limits.</summary>
internal sealed class TargetOptions
{
    private static readonly Target Defaults = new() { Smtp = new TargetEndpoint("", 1) };

    private readonly Option<string> _target = new("--target")
    {
        Description = "The host:port of the SMTP server. It must accept mail for --recipient without "
            + "authentication.", Required = true,
    };

    private readonly Option<string?> _submission = new("--submission")
    {
        Description = "The host:port of the submission server, where users authenticate. Default: --target.",
    };

    private readonly Option<string?> _pop3 = new("--pop3") { Description = "The host:port of the POP3 server." };

    private readonly Option<string?> _imap = new("--imap") { Description = "The host:port of the IMAP server." };

    private readonly Option<TlsUse> _tls = new("--tls")
    {
        Description = "The TLS mode for SMTP: starttls (before credentials are sent), implicit or none. Certificates "
            + "are not verified.",
    };

    private readonly Option<TlsUse> _pop3Tls = new("--pop3-tls") { Description = "The TLS mode for POP3; see --tls." };

    private readonly Option<TlsUse> _imapTls = new("--imap-tls") { Description = "The TLS mode for IMAP; see --tls." };

    private readonly Option<string?> _recipient = new("--recipient")
    {
        Description = "The address that receives the test messages. For the POP3 and IMAP checks, it must be the "
            + "mailbox of --user.",
    };

    private readonly Option<string> _sender = new("--sender")
    {
        Description = "The envelope sender. Default: the null sender.", DefaultValueFactory = _ => Defaults.Sender,
    };

    private readonly Option<string?> _user = new("--user") { Description = "The name to log in with." };

    private readonly Option<bool> _password = new("--password-stdin")
    {
        Description = "Reads the password from the first line of standard input instead of prompting for it.",
    };

    private readonly Option<int> _recipients =
        Number("--max-recipients", "The server's limit on recipients per message", Defaults.MaxRecipients);

    private readonly Option<int> _hops = Number("--max-hops",
        "The server's limit on Received headers", Defaults.MaxHops);

    private readonly Option<int> _localHops =
        Number("--max-local-hops",
            "The server's limit on Received headers with its own name; 0 if it has none", Defaults.MaxLocalHops);

    private readonly Option<int> _header =
        Size("--max-header-size",
            "The server's limit on the size of the header section, in bytes", Defaults.MaxHeaderSize);

    private readonly Option<long?> _message = new("--max-message-size")
    {
        Description = "The server's limit on message size, in bytes. Default: the value that it announces with SIZE.",
        CustomParser = result => ParseSize(result, long.MaxValue),
    };

    private readonly Option<int> _rate = Number("--rate-limit",
        "The server's limit on messages per minute; 0 if it has none", Defaults.RateLimit);

    private readonly Option<int> _connections = Number("--connections",
        "The server's limit on concurrent connections", Defaults.Connections);

    private readonly Option<int> _perSource =
        Number("--connections-per-source",
            "The server's limit on concurrent connections from one IP address", Defaults.ConnectionsPerSource);

    private readonly Option<int> _errors = Number("--protocol-errors",
        "The server's limit on protocol errors per session", Defaults.ProtocolErrors);

    private readonly Option<int> _logons = Number("--logon-failures",
        "The server's limit on failed logins per session; 0 if it has none", Defaults.LogonFailures);

    private readonly Option<double> _connectionTime =
        Time("--connection-time", "The server's maximum session duration, in seconds", Defaults.ConnectionTime);

    private readonly Option<double?> _idle = new("--idle")
    {
        Description = "The server's SMTP idle timeout, in seconds. Without this option, any timeout up to "
            + "--connection-time passes.",
        CustomParser = result => ParseSeconds(result),
    };

    private readonly Option<double> _tarpit =
        Time("--tarpit", "How long the server delays error replies, in seconds; 0 if it does not", Defaults.Tarpit);

    private readonly Option<int> _commandSize =
        Size("--pop3-command-size",
            "The server's limit on the length of a POP3 command, in bytes including CRLF", Defaults.Pop3CommandSize);

    private readonly Option<double> _pop3Idle =
        Time("--pop3-idle", "The server's POP3 idle timeout before login, in seconds", Defaults.Pop3Idle);

    private readonly Option<double> _pop3IdleLoggedOn =
        Time("--pop3-idle-logged-on",
            "The server's POP3 idle timeout after login, in seconds", Defaults.Pop3IdleLoggedOn);

    private readonly Option<bool> _slow = new("--slow")
    {
        Description = "Also runs the checks that wait for several minutes.",
    };

    private readonly Option<bool> _flood = new("--flood")
    {
        Description = "Also runs the checks that use hundreds of messages, connections or megabytes.",
    };

    private readonly Option<double> _timeout = Time("--timeout",
        "How long to wait for a reply, in seconds", Defaults.Timeout);

    public void AddTo(Command command)
    {
        foreach (var option in new Option[]
        {
            _target, _submission, _pop3, _imap, _tls, _pop3Tls, _imapTls, _recipient, _sender, _user,
            _password, _recipients, _hops, _localHops, _header, _message, _rate, _connections,
            _perSource, _errors, _logons, _connectionTime, _idle, _tarpit, _commandSize, _pop3Idle,
            _pop3IdleLoggedOn, _slow, _flood, _timeout,
        })
        {
            command.Add(option);
        }
    }

    public Target Read(ParseResult arguments, Terminal terminal) => new()
    {
        Smtp = ParseEndpoint(_target.Name, arguments.GetRequiredValue(_target)),
        Submission = arguments.GetValue(_submission) is { } submission
            ? ParseEndpoint(_submission.Name, submission) : null,
        Pop3 = arguments.GetValue(_pop3) is { } pop3 ? ParseEndpoint(_pop3.Name, pop3) : null,
        Imap = arguments.GetValue(_imap) is { } imap ? ParseEndpoint(_imap.Name, imap) : null,
        Tls = arguments.GetValue(_tls),
        Pop3Tls = arguments.GetValue(_pop3Tls),
        ImapTls = arguments.GetValue(_imapTls),
        Recipient = arguments.GetValue(_recipient),
        Sender = arguments.GetRequiredValue(_sender),
        User = arguments.GetValue(_user),
        Password = Password(arguments, terminal),
        MaxRecipients = arguments.GetValue(_recipients),
        MaxHops = arguments.GetValue(_hops),
        MaxLocalHops = arguments.GetValue(_localHops),
        MaxHeaderSize = arguments.GetValue(_header),
        MaxMessageSize = arguments.GetValue(_message),
        RateLimit = arguments.GetValue(_rate),
        Connections = arguments.GetValue(_connections),
        ConnectionsPerSource = arguments.GetValue(_perSource),
        ProtocolErrors = arguments.GetValue(_errors),
        LogonFailures = arguments.GetValue(_logons),
        ConnectionTime = TimeSpan.FromSeconds(arguments.GetValue(_connectionTime)),
        Idle = arguments.GetValue(_idle) is { } idle ? TimeSpan.FromSeconds(idle) : null,
        Tarpit = TimeSpan.FromSeconds(arguments.GetValue(_tarpit)),
        Pop3CommandSize = arguments.GetValue(_commandSize),
        Pop3Idle = TimeSpan.FromSeconds(arguments.GetValue(_pop3Idle)),
        Pop3IdleLoggedOn = TimeSpan.FromSeconds(arguments.GetValue(_pop3IdleLoggedOn)),
        Slow = arguments.GetValue(_slow),
        Flood = arguments.GetValue(_flood),
        Timeout = TimeSpan.FromSeconds(arguments.GetValue(_timeout)),
    };

    private string? Password(ParseResult arguments, Terminal terminal)
    {
        if (arguments.GetValue(_password))
        {
            return PasswordSource.FromStandardInput(terminal);
        }

        return arguments.GetValue(_user) is null ? null : terminal.Secret("Password:");
    }

    private static TargetEndpoint ParseEndpoint(string option, string text) =>
        Conformance.TargetEndpoint.Parse(text)
            ?? throw new CommandException(ExitCode.Usage, $"{option}: \"{text}\" is not host:port.");

    private static Option<int> Number(string name, string what, int otherwise)
    {
        var option = new Option<int>(name) { Description = $"{what}.", DefaultValueFactory = _ => otherwise };
        option.Validators.Add(result =>
        {
            if (result.Tokens.Count == 1 && int.TryParse(result.Tokens[0].Value, out var number) && number < 0)
            {
                result.AddError($"{name}: the value must not be negative.");
            }
        });
        return option;
    }

    private static Option<int> Size(string name, string what, int otherwise) => new(name)
    {
        Description = $"{what}.",
        DefaultValueFactory = _ => otherwise,
        CustomParser = result => (int)ParseSize(result, int.MaxValue),
    };

    private static Option<double> Time(string name, string what, TimeSpan otherwise) => new(name)
    {
        Description = $"{what}.", DefaultValueFactory = _ => otherwise.TotalSeconds, CustomParser = ParseSeconds,
    };

    private static long ParseSize(ArgumentResult result, long max)
    {
        if (!Quantity.TryParseSize(result.Tokens[^1].Value, out var octets) || octets > max)
        {
            result.AddError($"{NameOf(result)}: use a size from 0 to {max} bytes, such as 4096, 64K or 35MB.");
        }

        return octets;
    }

    /// <summary>Accepts a number of seconds or a duration with a unit, up to one day.</summary>
    private static double ParseSeconds(ArgumentResult result)
    {
        var text = result.Tokens[^1].Value;
        var seconds = Quantity.TryParseDuration(text, out var duration) ? duration.TotalSeconds
            : double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : -1;
        if (seconds is not (>= 0 and <= 86_400))
        {
            result.AddError($"{NameOf(result)}: 0 to 86400 seconds, or a duration such as 90s or 5m.");
        }

        return seconds;
    }

    private static string? NameOf(ArgumentResult result) => (result.Parent as OptionResult)?.Option.Name;
}
