namespace MailCluster.Shared.Sieve.Syntax;

/// <summary>A tag, a number, a string or a list of strings.</summary>
/// <param name="Token">The first token.</param>
/// <param name="Strings">Null for a tag or a number.</param>
internal sealed record WrittenArgument(SieveToken Token, List<string>? Strings);

/// <summary>A command or a test as it is written, before its name and arguments are checked.</summary>
/// <param name="HasTestList">Whether the tests are in parentheses.</param>
internal sealed record WrittenNode(
    string Name, int Line, List<WrittenArgument> Arguments, List<WrittenNode> Tests, bool HasTestList)
{
    public List<WrittenNode>? Block { get; init; }
}

/// <summary>The grammar of RFC 5228 §8.2, which is the same for all extensions.</summary>
internal sealed class SieveParser(SieveLexer lexer)
{
    private SieveToken _next = lexer.Next();

    public List<WrittenNode> ReadScript()
    {
        var commands = ReadCommands(depth: 0);
        return _next.Kind == SieveTokenKind.End ? commands : throw Expected("a command");
    }

    private List<WrittenNode> ReadCommands(int depth)
    {
        var commands = new List<WrittenNode>();
        while (_next.Kind == SieveTokenKind.Identifier)
        {
            var command = ReadNode(depth);
            if (TryTake('{'))
            {
                command = command with { Block = ReadCommands(depth + 1) };
                if (_next.Kind == SieveTokenKind.End)
                {
                    throw new SieveException($"The block of this \"{command.Name}\" is not closed.", command.Line);
                }

                Expect('}', "a command or \"}\"");
            }
            else if (!TryTake(';'))
            {
                throw command.Name is "if" or "elsif" or "else"
                    ? Expected("\"{\"")
                    : new SieveException($"Expected \";\" after {RawText.Quote(command.Name)}, "
                        + $"but found {_next.Description}.", command.Line);
            }

            commands.Add(command);
        }

        return commands;
    }

    private WrittenNode ReadNode(int depth)
    {
        if (depth > SieveLimits.Nesting)
        {
            throw new SieveException($"Blocks and tests are nested more than {SieveLimits.Nesting} deep.", _next.Line);
        }

        var name = _next.Kind == SieveTokenKind.Identifier ? Take() : throw Expected("a test");
        var arguments = new List<WrittenArgument>();
        while (_next.Kind is SieveTokenKind.Tag or SieveTokenKind.Number or SieveTokenKind.String || _next.Is('['))
        {
            var token = Take();
            arguments.Add(new(
                token, token.Is('[') ? ReadStrings() : token.Kind == SieveTokenKind.String ? [token.Text] : null));
        }

        var tests = new List<WrittenNode>();
        var hasList = TryTake('(');
        if (hasList)
        {
            do
            {
                tests.Add(ReadNode(depth + 1));
            }
            while (TryTake(','));
            Expect(')', "\",\" or \")\"");
        }
        else if (_next.Kind == SieveTokenKind.Identifier)
        {
            tests.Add(ReadNode(depth + 1));
        }

        return new(name.Text, name.Line, arguments, tests, hasList);
    }

    private List<string> ReadStrings()
    {
        var strings = new List<string>();
        do
        {
            strings.Add(_next.Kind == SieveTokenKind.String ? Take().Text : throw Expected("a string"));
        }
        while (TryTake(','));
        Expect(']', "\",\" or \"]\"");
        return strings;
    }

    private SieveToken Take()
    {
        var taken = _next;
        _next = lexer.Next();
        return taken;
    }

    private bool TryTake(char mark) => _next.Is(mark) && Take().Is(mark);

    private void Expect(char mark, string description)
    {
        if (!TryTake(mark))
        {
            throw Expected(description);
        }
    }

    private SieveException Expected(string description) =>
        new($"Expected {description}, but found {_next.Description}.", _next.Line);
}
