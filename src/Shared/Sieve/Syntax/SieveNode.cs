using System.Collections.Immutable;
using MailCluster.Shared.Sieve.Matching;

namespace MailCluster.Shared.Sieve.Syntax;

/// <summary>A number, or one or more strings. An optional argument that was left out has neither.</summary>
internal sealed record SieveArgument(long Number, ImmutableArray<SieveString> Strings)
{
    public static readonly SieveArgument None = new(0, []);

    public SieveString First => Strings[0];

    public bool IsMissing => Strings.IsEmpty;
}

internal sealed record SieveTag(string Name, string Group, SieveArgument Value);

/// <summary>A command or a test whose tags and arguments agree with <see cref="SieveGrammar"/>.</summary>
internal sealed record SieveNode(
    string Name, int Line, ImmutableArray<SieveTag> Tags, ImmutableArray<SieveArgument> Arguments)
{
    public ImmutableArray<SieveNode> Tests { get; init; } = [];

    public ImmutableArray<SieveNode> Block { get; init; } = [];

    /// <summary>Set if the node compares values with keys.</summary>
    public SieveMatcher? Matcher { get; init; }

    /// <summary>An error that "ihave" postponed until this node is reached (RFC 5463 §4).</summary>
    public string? Fault { get; init; }

    /// <summary>The name that "foreverypart" gives to its loop, or that "break" refers to.</summary>
    public string? LoopName => Tag("name")?.Value.First.Text;

    public SieveTag? Tag(string group)
    {
        foreach (var tag in Tags)
        {
            if (tag.Group == group)
            {
                return tag;
            }
        }

        return null;
    }

    public bool Has(string group) => Tag(group) is not null;
}
