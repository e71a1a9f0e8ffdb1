using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Access.PasswordRules;

/// <summary>The "password-rule" commands.</summary>
internal static class PasswordRuleCommand
{
    private const string Route = "password-rule";

    public static void AddTo(AdminCommands commands) =>
        commands.AddGroup("password-rule", "Shows and sets the rule for new passwords", Show, Set, Remove);

    /// <summary>A node of version 0.6.0 has no rule.</summary>
    public static async Task<PasswordRule> ReadAsync(AdminClient client, CancellationToken cancellationToken) =>
        await client.FindAsync(Route, PasswordRuleJson.Default.PasswordRule, cancellationToken) ?? PasswordRule.Default;

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("show", "Shows the rule for new passwords") { json };
        command.SetExamples("password-rule show");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rule = await ReadAsync(client, cancellationToken);
            json.PrintOr(arguments, rule, PasswordRuleJson.Default.PasswordRule, () => terminal.Line(Describe(rule)));
        });
    }

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var length = new Option<int>("--min-length")
        {
            Description = "Requires this many characters, from 8 to 20", Required = true,
        };
        var command = new Command("set", "Sets the rule, and enforces it in the API and the commands too") { length };
        command.SetExamples("password-rule set --min-length 12");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rule = new NewPasswordRule(arguments.GetValue(length));
            await client.SendAsync(
                HttpMethod.Put, Route, rule, PasswordRuleJson.Default.NewPasswordRule, cancellationToken);
            terminal.Line(Describe(new(rule.MinLength, Enforced: true)));
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var command = new Command("remove", "Returns to the default rule, which only the console enforces");
        command.SetExamples("password-rule remove");
        return target.Bind(command, async (client, _, cancellationToken) =>
        {
            await client.DeleteAsync(Route, cancellationToken);
            terminal.Line(Describe(PasswordRule.Default));
        });
    }

    private static string Describe(PasswordRule rule) => $"New passwords need at least {rule.MinLength} characters. "
        + (rule.Enforced ? "The rule is enforced everywhere." : "The API and the commands only warn.");
}
