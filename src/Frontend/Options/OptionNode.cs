namespace MailCluster.Frontend.Options;

/// <summary>One key of the merged configuration (file and environment), with its value and child keys.</summary>
internal sealed class OptionNode
{
    private OptionNode(string path, string? value, Dictionary<string, OptionNode> children)
    {
        Path = path;
        Value = value;
        Children = children;
    }

    /// <summary>The full path of the key, separated by colons.</summary>
    public string Path { get; }

    /// <summary>Null for a section and for a JSON <c>null</c>. An empty JSON array gives the empty string.</summary>
    public string? Value { get; }

    public IReadOnlyDictionary<string, OptionNode> Children { get; }

    public bool IsNull => Value is null && Children.Count == 0;

    public static OptionNode From(IConfiguration root, string path) => new(path, null, ChildrenOf(root));

    private static Dictionary<string, OptionNode> ChildrenOf(IConfiguration parent)
    {
        var children = new Dictionary<string, OptionNode>(StringComparer.OrdinalIgnoreCase);
        foreach (var child in parent.GetChildren())
        {
            children[child.Key] = new OptionNode(child.Path, child.Value, ChildrenOf(child));
        }

        return children;
    }
}
