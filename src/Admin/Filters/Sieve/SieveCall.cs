using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>One run of a "sieve" command, whose owner is a leading address, --tenant or --host.</summary>
/// <param name="Words">The arguments after the owner.</param>
internal sealed record SieveCall(ParseResult Arguments, AdminClient Client, SieveScope Scope, string[] Words)
{
    /// <param name="words">The command's own arguments. An option for the owner moves them one place forward.</param>
    public static Command Bind(
        Command command, AdminTarget target, Argument<string>[] words, Option[] options,
        Func<SieveCall, CancellationToken, Task> run)
    {
        var address = new Argument<string>("address")
        {
            Description = "The user's address. Leave it out with --tenant or --host",
        };
        var tenant = new Option<string?>("--tenant") { Description = "Uses the scripts of this tenant" };
        var host = new Option<bool>("--host") { Description = "Uses the scripts of the host" };
        var required = words.Count(static word => word.Arity.MinimumNumberOfValues > 0);
        Argument<string>[] all = [address, .. words];
        foreach (var argument in all)
        {
            argument.Arity = ArgumentArity.ZeroOrOne;
            command.Add(argument);
        }

        foreach (var option in (Option[])[tenant, host, .. options])
        {
            command.Add(option);
        }

        command.Validators.Add(result =>
        {
            var owners = (result.GetResult(tenant) is null ? 0 : 1)
                + (result.GetResult(host) is { Implicit: false } ? 1 : 0);
            var own = result.Children.OfType<System.CommandLine.Parsing.ArgumentResult>()
                .Sum(static given => given.Tokens.Count) - (owners == 0 ? 1 : 0);
            if (owners > 1 || own < required || own > words.Length)
            {
                result.AddError("Give one of an address, --tenant and --host"
                    + string.Concat(words.Take(required).Select(static word => $", and the {word.Name}")) + ".");
            }
        });
        command.SetAction(async (arguments, cancellationToken) =>
        {
            string[] given = [.. all.Select(arguments.GetValue).OfType<string>()];
            var isUser = arguments.GetValue(tenant) is null && !arguments.GetValue(host);
            using var client = target.Connect(arguments);
            var scope = new SieveScope(isUser ? given[0] : null, arguments.GetValue(tenant));
            await run(new(arguments, client, scope, isUser ? given[1..] : given), cancellationToken);
        });
        return command;
    }
}
