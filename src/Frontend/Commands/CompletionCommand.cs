using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Frontend.Commands;

/// <summary>
/// The "completion" command. Its scripts get suggestions from this program through System.CommandLine's "[suggest]".
/// </summary>
internal static class CompletionCommand
{
    private const string Bash = """
        # bash completion for mailcluster: source it, or put it into /etc/bash_completion.d
        _mailcluster() {
            local word
            COMPREPLY=()
            while IFS= read -r word; do
                if [[ "$word" == "$2"* && "$word" != /* ]]; then
                    COMPREPLY+=("$word")
                fi
            done < <("$1" "[suggest:$COMP_POINT]" "$COMP_LINE" 2>/dev/null)
        }
        complete -o default -F _mailcluster mailcluster

        """;

    private const string Zsh = """
        #compdef mailcluster
        # zsh completion for mailcluster: put it as _mailcluster into a folder of $fpath
        _mailcluster() {
            local line="${(j: :)words[1,CURRENT]}"
            local -a found
            found=("${(@f)$("${words[1]}" "[suggest:${#line}]" "$line" 2>/dev/null)}")
            compadd -- ${found:#(|/*)} || _files
        }
        if [[ "$funcstack[1]" == _mailcluster ]]; then
            _mailcluster "$@"
        else
            compdef _mailcluster mailcluster
        fi

        """;

    private const string Fish = """
        # fish completion for mailcluster: put it into ~/.config/fish/completions
        function __mailcluster_words
            set -l line (commandline -cp | string collect)
            mailcluster "[suggest:"(string length -- "$line")"]" "$line" 2>/dev/null | string match -v '/*'
        end
        complete -c mailcluster -a '(__mailcluster_words)'

        """;

    public static Command Make(Terminal terminal)
    {
        var shell = new Argument<string>("shell") { Description = "bash, zsh or fish" };
        shell.AcceptOnlyFromAmong("bash", "zsh", "fish");
        var command = new Command("completion", "Prints a script that completes commands and options") { shell };
        command.SetExamples(
            "completion bash > /etc/bash_completion.d/mailcluster",
            "completion fish > ~/.config/fish/completions/mailcluster.fish");
        command.SetAction(arguments => terminal.Output.Write((arguments.GetRequiredValue(shell) switch
        {
            "bash" => Bash,
            "zsh" => Zsh,
            _ => Fish,
        }).ReplaceLineEndings("\n")));
        return command;
    }
}
