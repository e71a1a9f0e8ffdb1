using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace MailCluster.Admin.Commands;

/// <summary>Prints a command's --help text, followed by its examples.</summary>
internal sealed class HelpWithExamples(HelpAction help) : SynchronousCommandLineAction
{
    public static void AddTo(RootCommand root)
    {
        foreach (var option in root.Options.OfType<HelpOption>())
        {
            option.Action = new HelpWithExamples((HelpAction)option.Action!);
        }
    }

    /// <summary>--help must work when required arguments are missing.</summary>
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        var (code, output) = (0, parseResult.InvocationConfiguration.Output);
        if (parseResult.CommandResult.Command is RootCommand root)
        {
            CommandOverview.Write(root, output);
        }
        else
        {
            code = help.Invoke(parseResult);
        }

        output.WriteLine("Examples:");
        foreach (var example in CommandExamples.Of(parseResult.CommandResult.Command))
        {
            output.WriteLine($"  {example}");
        }

        output.WriteLine();
        return code;
    }
}
