using System.Collections.Immutable;

namespace MailCluster.Shared.Sieve.Syntax;

/// <summary>Checks a parsed script against <see cref="SieveGrammar"/> and the capabilities that it requires.</summary>
internal sealed class SieveCompiler
{
    private readonly HashSet<string> _extensions = ["comparator-i;octet", "comparator-i;ascii-casemap"];

    /// <summary>The names of the enclosing loops. Null stands for a loop without one.</summary>
    private readonly Stack<string?> _loops = new();

    private bool _mayRequire = true;
    private bool _followsIhave;
    private int _patterns;

    public SieveScript Compile(string name, SieveLevel level, List<WrittenNode> script)
    {
        var commands = CompileBlock(script);
        return new(name, level, commands, [.. _extensions], _patterns);
    }

    private ImmutableArray<SieveNode> CompileBlock(List<WrittenNode> block)
    {
        var commands = ImmutableArray.CreateBuilder<SieveNode>(block.Count);
        foreach (var written in block)
        {
            if (written.Name is "elsif" or "else" && commands is not [.., { Name: "if" or "elsif" }])
            {
                throw new SieveException($"\"{written.Name}\" must follow \"if\" or \"elsif\".", written.Line);
            }

            _mayRequire &= written.Name == "require";
            commands.Add(CompileNode(written, isTest: false));
        }

        return commands.MoveToImmutable();
    }

    private SieveNode CompileNode(WrittenNode written, bool isTest)
    {
        SieveNode node;
        try
        {
            node = Check(written, isTest);
        }
        catch (SieveException fault) when (fault.IsUnavailableFeature && _followsIhave)
        {
            return new(written.Name, written.Line, [], []) { Fault = fault.Message };
        }
        catch (SieveException fault) when (fault.Line == 0)
        {
            throw new SieveException(fault.Message, written.Line);
        }

        var isLoop = node.Name == "foreverypart";
        if (isLoop)
        {
            _loops.Push(node.LoopName);
        }

        node = node with
        {
            Tests = [.. written.Tests.Select(test => CompileNode(test, isTest: true))],
            Block = CompileBlock(written.Block ?? []),
        };
        _ = isLoop ? _loops.Pop() : null;
        return node;
    }

    private SieveNode Check(WrittenNode written, bool isTest)
    {
        var name = RawText.Quote(written.Name);
        var key = written.Name == "notify" && _extensions.Contains("notify") && !_extensions.Contains("enotify")
            ? SieveGrammar.DraftNotify : written.Name;
        if (!(isTest ? SieveGrammar.Tests : SieveGrammar.Commands).TryGetValue(key, out var syntax))
        {
            throw Unavailable($"{name} is not a known {(isTest ? "test" : "command")}.");
        }

        Require(syntax.Extension, name);
        var arguments = new Queue<WrittenArgument>(written.Arguments);
        var tags = ReadTags(name, syntax, arguments);
        CheckShape(name, syntax, written);
        var node = new SieveNode(key, written.Line, tags, ReadArguments(name, syntax, arguments));
        if (syntax.Tags.Any(static tag => tag.Group == "match"))
        {
            var comparator = RawText.Lower(node.Tag("comparator")?.Value.First.Text ?? "i;ascii-casemap");
            Require($"comparator-{comparator}", $"The comparator {RawText.Quote(comparator)}");
            node = node with { Matcher = new(comparator, node.Tag("match"), node.Arguments[^1].Strings) };
        }
        else if (node.Tag("key") is { } match)
        {
            node = node with { Matcher = new("i;octet", match, match.Value.Strings) };
        }

        _patterns += node.Matcher?.Patterns ?? 0;
        if (_patterns > SieveLimits.Patterns)
        {
            throw new SieveException($"The script has more than {SieveLimits.Patterns} regular expressions.");
        }

        CheckExtensions(node);
        SieveArguments.CheckConstants(node);
        return node;
    }

    private static void CheckShape(string name, NodeSyntax syntax, WrittenNode written)
    {
        var tests = written.HasTestList ? TestCount.List : written.Tests.Count > 0 ? TestCount.One : TestCount.None;
        if (tests != syntax.Tests)
        {
            throw new SieveException(syntax.Tests switch
            {
                TestCount.None => $"{name} is followed by {RawText.Quote(written.Tests[0].Name)}. "
                    + "A semicolon, a colon or quotes may be missing.",
                TestCount.One => $"{name} needs one test, without parentheses.",
                _ => $"{name} needs a list of tests in parentheses.",
            });
        }

        if (syntax.HasBlock != written.Block is not null)
        {
            throw new SieveException(syntax.HasBlock ? $"{name} needs a block in braces." : $"{name} takes no block.");
        }
    }

    private ImmutableArray<SieveTag> ReadTags(string name, NodeSyntax syntax, Queue<WrittenArgument> arguments)
    {
        var tags = ImmutableArray.CreateBuilder<SieveTag>();
        while (arguments.TryPeek(out var next) && next.Token.Kind == SieveTokenKind.Tag)
        {
            var written = arguments.Dequeue().Token;
            var tag = Array.Find(syntax.Tags, known => known.Name == written.Text)
                ?? throw Unavailable($"{name} has no option {written.Description}.");
            Require(tag.Extension, written.Description);
            if (tags.FirstOrDefault(other => other.Group == tag.Group) is { } earlier)
            {
                throw new SieveException(earlier.Name == tag.Name
                    ? $"{written.Description} is given twice."
                    : $"{written.Description} cannot be used together with \":{earlier.Name}\".");
            }

            tags.Add(new(tag.Name, tag.Group, tag.Value == ArgumentKind.None
                ? SieveArgument.None : ReadArgument(written.Description, tag.Value, arguments)));
        }

        return tags.ToImmutable();
    }

    private ImmutableArray<SieveArgument> ReadArguments(
        string name, NodeSyntax syntax, Queue<WrittenArgument> arguments)
    {
        if (arguments.FirstOrDefault(static one => one.Token.Kind == SieveTokenKind.Tag) is { } late)
        {
            throw new SieveException($"{late.Token.Description} must come before the other arguments of {name}.");
        }

        var expected = syntax.Arguments.Length;
        var omitted = arguments.Count == expected - 1 ? syntax.Optional : -1;
        if (arguments.Count != expected && omitted < 0)
        {
            var range = syntax.Optional < 0 ? $"{expected}" : $"{expected - 1} or {expected}";
            throw new SieveException(
                $"{name} takes {range} argument{(expected == 1 ? "" : "s")}, but has {arguments.Count}.");
        }

        return
        [
            .. syntax.Arguments.Select((kind, at) =>
                at == omitted ? SieveArgument.None : ReadArgument(name, kind, arguments)),
        ];
    }

    private SieveArgument ReadArgument(string owner, ArgumentKind kind, Queue<WrittenArgument> arguments)
    {
        arguments.TryDequeue(out var argument);
        var (fits, expected) = kind switch
        {
            ArgumentKind.Number => (argument?.Token.Kind == SieveTokenKind.Number, "a number"),
            ArgumentKind.String or ArgumentKind.Name => (argument?.Token.Kind == SieveTokenKind.String, "a string"),
            _ => (argument?.Strings is not null, "a string or a list of strings"),
        };
        if (!fits)
        {
            throw new SieveException(
                $"{owner} needs {expected}{(argument is null ? "" : $", not {argument.Token.Description}")}.");
        }

        var expands = kind is ArgumentKind.String or ArgumentKind.Strings && _extensions.Contains("variables");
        return new(argument!.Token.Number, [.. (argument.Strings ?? []).Select(text => ReadString(text, expands))]);
    }

    private SieveString ReadString(string text, bool expands)
    {
        if (!text.Contains("${", StringComparison.Ordinal))
        {
            return SieveString.Constant(text);
        }

        text = _extensions.Contains("encoded-character") ? SieveString.DecodeCharacters(text) : text;
        return expands ? SieveString.WithVariables(text, _extensions.Contains("include")) : SieveString.Constant(text);
    }

    /// <summary>Handles the nodes that enable capabilities, and those that name variables.</summary>
    private void CheckExtensions(SieveNode node)
    {
        var names = node.Arguments.IsEmpty ? [] : node.Arguments[0].Strings.Select(static one => one.Text);
        switch (node.Name)
        {
            case "require" when !_mayRequire:
                throw new SieveException("\"require\" must come before all other commands.");
            case "require":
                Enable(names);
                break;
            case "ihave":
                _followsIhave = true;
                Enable(names.All(SieveGrammar.IsOptional) ? names : []);
                break;
            case "break" or "extracttext" when _loops.Count == 0:
                throw new SieveException($"\"{node.Name}\" must be inside \"foreverypart\".");
            case "break" when node.LoopName is { } loop && !_loops.Contains(loop):
                throw new SieveException($"No enclosing loop has the name {RawText.Quote(loop)}.");
            case "set" or "global" or "extracttext" or "setflag" or "addflag" or "removeflag" or "hasflag":
                foreach (var name in names)
                {
                    Require("variables", "A variable name");
                    SieveString.CheckVariableName(name, node.Name != "global" && _extensions.Contains("include"));
                }

                break;
        }
    }

    private void Enable(IEnumerable<string> capabilities)
    {
        foreach (var capability in capabilities)
        {
            if (!SieveGrammar.IsKnown(capability))
            {
                throw new SieveException($"The extension {RawText.Quote(capability)} is not supported.");
            }

            // RFC 6131 §2 and RFC 5235 §3.2 make two of these imply the extension that they add to.
            _extensions.Add(capability);
            _extensions.Add(capability switch
            {
                "vacation-seconds" => "vacation",
                "spamtestplus" => "spamtest",
                "imapflags" => "imap4flags",
                _ => capability,
            });
        }
    }

    private void Require(string? extension, string user)
    {
        if (extension is not null && !_extensions.Contains(extension))
        {
            throw Unavailable(SieveGrammar.IsKnown(extension)
                ? $"{user} needs require \"{extension}\" at the start of the script."
                : $"{user} is not supported.");
        }
    }

    private static SieveException Unavailable(string message) => new(message) { IsUnavailableFeature = true };
}
