using System.Collections.Frozen;
using System.Text;
using static MailCluster.Shared.ManageSieve.ManageSieveReplies;

namespace MailCluster.Shared.ManageSieve;

/// <summary>The commands that work on scripts: their arguments, and the responses to their results.</summary>
internal static class ScriptCommands
{
    /// <summary>The commands by name, each with the arguments that the error for a wrong call shows.</summary>
    public static readonly FrozenDictionary<string, string> Usage = new Dictionary<string, string>
    {
        ["HAVESPACE"] = " \"name\" size",
        ["PUTSCRIPT"] = " \"name\" \"script\"",
        ["LISTSCRIPTS"] = "",
        ["SETACTIVE"] = " \"name\"",
        ["GETSCRIPT"] = " \"name\"",
        ["DELETESCRIPT"] = " \"name\"",
        ["RENAMESCRIPT"] = " \"old name\" \"new name\"",
        ["CHECKSCRIPT"] = " \"script\"",
    }.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>Returns null if the arguments do not fit the command.</summary>
    public static ScriptRequest? Parse(string verb, ReadOnlySpan<CommandWord> arguments)
    {
        var name = arguments.IsEmpty || verb == "CHECKSCRIPT" ? null : NameIn(arguments[0]);
        return verb switch
        {
            "LISTSCRIPTS" when arguments.IsEmpty => new ScriptRequest.List(),
            "CHECKSCRIPT" when arguments is [{ IsString: true } script] => new ScriptRequest.Check(script.Bytes),
            _ when name is null => null,
            "HAVESPACE" when arguments is [_, { Number: { } size }] => new ScriptRequest.HaveSpace(name, size),
            "PUTSCRIPT" when arguments is [_, { IsString: true } script] => new ScriptRequest.Put(name, script.Bytes),
            "SETACTIVE" when arguments is [_] => new ScriptRequest.Activate(name.Length == 0 ? null : name),
            "GETSCRIPT" when arguments is [_] => new ScriptRequest.Get(name),
            "DELETESCRIPT" when arguments is [_] => new ScriptRequest.Delete(name),
            "RENAMESCRIPT" when arguments is [_, var second] && NameIn(second) is { } newName =>
                new ScriptRequest.Rename(name, newName),
            _ => null,
        };
    }

    public static void Respond(ScriptResult result, List<ManageSieveEffect> effects)
    {
        switch (result)
        {
            case ScriptResult.Refused refused:
                effects.Add(No(refused.Text, refused.Code));
                return;
            case ScriptResult.Warned warned:
                effects.Add(Ok(warned.Text, "WARNINGS"));
                return;
            case ScriptResult.Content content:
                effects.Add(Literal(content.Bytes));
                break;
            case ScriptResult.Listed listed:
                var lines = string.Concat(listed.Scripts.Select(
                    static script => $"{Quote(script.Name)}{(script.IsActive ? " ACTIVE" : "")}\r\n"));
                effects.Add(new ManageSieveEffect.Reply(Encoding.UTF8.GetBytes(lines)));
                break;
        }

        effects.Add(Ok("Done"));
    }

    private static string? NameIn(CommandWord word) => word.IsString ? word.Text : null;
}
