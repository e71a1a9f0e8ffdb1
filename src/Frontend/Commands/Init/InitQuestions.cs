using System.CommandLine;
using System.Net;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.FolderExpiry;
using MailCluster.Frontend.Commands.Init.Helm;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Commands.Init;

/// <summary>Takes init's answers from its options and, on a terminal, prompts for the missing ones.</summary>
internal sealed class InitQuestions(Terminal terminal)
{
    private const string DefaultUser = "admin";

    private readonly Option<string?> _host = new("--host")
    {
        Description = "The fully qualified name of this machine, which MX records and mail clients will use.",
    };

    private readonly Option<string?> _domain = new("--domain")
    {
        Description = "The first mail domain: the part of an address after the @.",
    };

    private readonly Option<string?> _tenant = new("--tenant")
    {
        Description = "The tenant that owns the domain. Default: the domain's name.",
    };

    private readonly Option<string?> _user = new("--user")
    {
        Description = $"The first user, with or without @domain. Default: {DefaultUser}.",
    };

    private readonly Option<string?> _password = new("--password")
    {
        Description = "The user's password; other users of this machine can see it in the process list. "
            + "Default: prompts on a terminal, and otherwise generates one and prints it.",
    };

    private readonly Option<bool> _passwordStdin = new("--password-stdin")
    {
        Description = "Reads the password from the first line of standard input.",
    };

    private readonly Option<string?> _acme = new("--acme")
    {
        HelpName = "url",
        Description = "The directory URL of an ACME CA from which to get certificates automatically; you agree to its "
            + $"terms of service. Let's Encrypt has {ConfigurationTemplate.LetsEncrypt}. Default: none.",
    };

    private readonly Option<string?> _acmeEmail = new("--acme-email")
    {
        Description = "The address at which the CA of --acme can contact you.",
    };

    private readonly Option<string?> _expiry = new("--expiry")
    {
        HelpName = "days",
        Description = "Removes the tenant's messages from Trash and Junk after this many days there. Default: none.",
    };

    private readonly Option<bool> _rspamd = new("--rspamd")
    {
        Description = "Has rspamd on this machine scan incoming mail and learn from users, and writes its settings. "
            + "Recommended for providers.",
    };

    /// <summary>The options for the first account, which only a single host gets from init.</summary>
    public Option[] AccountOptions => [_tenant, _user, _password, _passwordStdin, _expiry];

    public void AddTo(Command command)
    {
        foreach (var option in (Option[])[_host, _domain, _tenant, _user, _password, _passwordStdin, _acme, _acmeEmail])
        {
            command.Add(option);
        }

        command.Add(_expiry);
        command.Add(_rspamd);
    }

    /// <exception cref="CommandException">An answer is missing or invalid.</exception>
    public InitRequest Read(ParseResult arguments, bool hasCertificate)
    {
        var missing = new[] { _host, _domain }.Where(option => arguments.GetValue(option) is null).ToList();
        if (missing.Count > 0 && !terminal.IsInteractive)
        {
            throw Usage($"Missing {string.Join(" and ", missing.Select(static option => option.Name))}, and there is "
                + "no terminal to prompt on. Example: mailcluster init --host mx.example.org --domain example.org");
        }

        var host = DomainName.ToAscii(
            Answer(arguments, _host, "Host name of this machine, such as mx.example.org", null, NameFault));
        var parent = host[(host.IndexOf('.') + 1)..];
        var domain = DomainName.Fold(
            Answer(arguments, _domain, "Mail domain", parent.Contains('.') ? parent : host, NameFault));
        var tenant = Answer(arguments, _tenant, null, domain, TenantFault);
        var user = Answer(arguments, _user, "First user", DefaultUser, text => UserFault(text, domain)).Split('@')[0];
        var password = ReadPassword(arguments, $"{user}@{domain}");
        if (password is not null && PasswordRule.Default.FaultOf($"{user}@{domain}", password) is { } weak)
        {
            terminal.Error.WriteLine($"Warning: The password is weak. {weak}");
        }

        var acme = ReadAcme(arguments, asks: missing.Count > 0 && !hasCertificate);
        var email = ReadAcmeEmail(arguments, acme);
        var expiry = Answer(
            arguments, _expiry, missing.Count > 0 ? "Days until mail is removed from Trash and Junk" : null, "none",
            static text => ExpiryOperations.TryParseDays(text, out _) ? null : $"give {ExpiryOperations.Forms}");
        return new(host, domain, tenant, user, password ?? GeneratedPassword.Make(), password is null)
        {
            AcmeUrl = acme, AcmeEmail = email,
            ExpiryDays = ExpiryOperations.TryParseDays(expiry, out var days) ? days : null,
            UsesRspamd = arguments.GetValue(_rspamd),
        };
    }

    /// <summary>Reads the answers that a cluster shares with a single host.</summary>
    public ClusterAnswers ReadForCluster(ParseResult arguments, bool hasCertificate)
    {
        var asks = arguments.GetValue(_host) is null;
        var host = Answer(arguments, _host, "Host name for MX records, such as mx.example.org", null, NameFault);
        var domain = Answer(arguments, _domain, null, "example.org", NameFault);
        var acme = ReadAcme(arguments, asks && !hasCertificate);
        return new(
            DomainName.ToAscii(host), DomainName.Fold(domain), acme, ReadAcmeEmail(arguments, acme),
            arguments.GetValue(_rspamd));
    }

    private string? ReadAcmeEmail(ParseResult arguments, string? acme)
    {
        var email = Answer(arguments, _acmeEmail, null, "", FaultOf);
        return email.Length > 0 ? email : null;

        string? FaultOf(string text)
        {
            if (acme is null)
            {
                return "it needs --acme";
            }

            return AcmeOptions.IsEmail(text) ? null : "give one mail address in ASCII";
        }
    }

    /// <param name="asks">False if the options are complete, so that such a command gets no further prompt.</param>
    private string? ReadAcme(ParseResult arguments, bool asks)
    {
        const string None = "none";
        if (asks && arguments.GetValue(_acme) is null)
        {
            terminal.Line("The host can get its certificates automatically from a CA that supports ACME.");
            terminal.Line("By naming one, you agree to its terms of service.");
            terminal.Line($"The URL of Let's Encrypt is {ConfigurationTemplate.LetsEncrypt}");
        }

        var url = Answer(arguments, _acme, asks ? "ACME directory URL" : null, None, static text =>
            text == None || AcmeOptions.IsDirectoryUrl(text) ? null : "give an https:// URL");
        return url == None ? null : url;
    }

    /// <param name="question">The prompt, or null to use the default without asking.</param>
    public string Answer(
        ParseResult arguments, Option<string?> option, string? question, string? preset, Func<string, string?> faultOf)
    {
        if (arguments.GetValue(option)?.Trim() is { } given)
        {
            return faultOf(given) is { } fault ? throw Usage($"{option.Name} is not valid: {fault}.") : given;
        }

        while (terminal.IsInteractive && question is not null)
        {
            terminal.Output.Write(preset is null ? $"{question}: " : $"{question} [{preset}]: ");
            terminal.Output.Flush();
            var typed = terminal.ReadLine()?.Trim() ?? throw Usage("The input ended. Nothing was changed.");
            var answer = typed.Length > 0 ? typed : preset ?? "";
            if ((Terminal.IsMisread(answer) ? "the terminal must send UTF-8" : faultOf(answer)) is not { } fault)
            {
                return answer;
            }

            terminal.Line($"That is not valid: {fault}.");
        }

        return preset ?? throw Usage($"Missing {option.Name}, and there is no terminal to prompt on.");
    }

    /// <summary>Returns null if a password is to be generated.</summary>
    private string? ReadPassword(ParseResult arguments, string address)
    {
        var given = arguments.GetValue(_password);
        if (arguments.GetValue(_passwordStdin))
        {
            given = given is null
                ? PasswordSource.FromStandardInput(terminal)
                : throw Usage("Give --password or --password-stdin, not both.");
        }

        if (given is not null)
        {
            return PasswordFault(given) is { } fault ? throw Usage(fault) : given;
        }

        while (terminal.Secret($"Password for {address} (Enter generates one):") is { Length: > 0 } typed)
        {
            var fault = PasswordFault(typed)
                ?? (terminal.Secret("Repeat the password:") == typed ? null : "The passwords do not match.");
            if (fault is null)
            {
                return typed;
            }

            terminal.Line(fault);
        }

        return null;
    }

    public static string? NameFault(string name) =>
        IPAddress.TryParse(name, out _) || !name.TrimEnd('.').Contains('.')
            ? "give a fully qualified domain name"
            : MailAddressText.DomainFault(DomainName.Fold(name));

    private static string? TenantFault(string name) => TenantOperations.CheckName(name)?.Detail.TrimEnd('.');

    private static string? UserFault(string user, string domain)
    {
        var parts = user.Split('@', 2);
        return parts is [_, var named] && DomainName.ToAscii(named) != DomainName.ToAscii(domain)
            ? $"the user must be in the domain {domain}"
            : MailAddressText.LocalPartFault(parts[0]) ?? MailAddressText.PatternFault(parts[0], mayBeCatchAll: false);
    }

    private static string? PasswordFault(string password) =>
        PasswordText.TryPrepare(password, out _) && !Terminal.IsMisread(password) ? null
            : $"The password must have 1 to {PasswordText.LengthMax} characters and no control characters.";

    private static CommandException Usage(string message) => new(ExitCode.Usage, message);
}
