using System.Numerics;

namespace MailCluster.Shared.Imap;

internal enum SearchOperator
{
    /// <summary>A list in parentheses.</summary>
    And,
    Or,
    Not,
}

/// <summary>
/// Builds a search program from its keys and prefix operators, without recursion. OR takes two keys, so clients nest it
/// once for each alternative. Such chains, redundant parentheses and double negations are flattened, and only the
/// nesting that remains counts against the limit.
/// </summary>
internal sealed class SearchTree
{
    /// <summary>The number of keys is limited because every key is evaluated for every message.</summary>
    private const int KeysMax = 20_000;

    /// <summary>An alternative usually comes with an OR and up to two pairs of parentheses.</summary>
    private const int OperatorsMax = 4 * KeysMax;

    /// <summary>Evaluation is recursive, so this bounds the stack.</summary>
    private const int DepthMax = 1000;

    private readonly Stack<Node> _open = new([new Node(SearchOperator.And)]);
    private int _keys;
    private int _operators;

    public bool IsTooLarge { get; private set; }

    public void Open(SearchOperator kind)
    {
        IsTooLarge |= ++_operators > OperatorsMax;
        _open.Push(new(kind));
    }

    public void Add(SearchKey key)
    {
        IsTooLarge |= ++_keys > KeysMax;
        Add(new Node(null) { Key = key });
    }

    /// <summary>Returns false if no list is open, or an OR inside it lacks its second key.</summary>
    public bool TryCloseList()
    {
        if (_open.Count == 1 || _open.Peek().Kind != SearchOperator.And)
        {
            return false;
        }

        var list = _open.Pop();
        Add(list.Children is [var only] ? only : list);
        return true;
    }

    /// <summary>Returns null if the program is incomplete or too large.</summary>
    public SearchKey.And? Build() =>
        _open.Count == 1 && Build(_open.Peek(), 0) is SearchKey.And all && !IsTooLarge ? all : null;

    private static SearchKey Balance(ReadOnlySpan<SearchKey> keys) => keys is [var only] ? only
        : new SearchKey.Or(Balance(keys[..(keys.Length / 2)]), Balance(keys[(keys.Length / 2)..]));

    /// <summary>Gives a complete operand to the innermost operator, and closes the operators that are then full.
    /// </summary>
    private void Add(Node operand)
    {
        while (true)
        {
            var parent = _open.Peek();
            parent.Add(operand);
            if (parent.Kind == SearchOperator.And || (parent.Kind == SearchOperator.Or && parent.Operands < 2))
            {
                return;
            }

            _open.Pop();
            var isDoubleNegation = parent.Kind == SearchOperator.Not && operand.Kind == SearchOperator.Not;
            operand = isDoubleNegation ? operand.Children[0] : parent;
        }
    }

    private SearchKey Build(Node node, int depth)
    {
        IsTooLarge |= depth > DepthMax;
        if (node.Key is not null || IsTooLarge)
        {
            return node.Key ?? new SearchKey.And([]);
        }

        var levels = node.Kind == SearchOperator.Or ? BitOperations.Log2((uint)node.Children.Count - 1) + 1 : 1;
        var keys = new SearchKey[node.Children.Count];
        for (var i = 0; i < keys.Length; i++)
        {
            keys[i] = Build(node.Children[i], depth + levels);
        }

        return node.Kind switch
        {
            SearchOperator.And => new SearchKey.And([.. keys]),
            SearchOperator.Or => Balance(keys),
            _ => new SearchKey.Not(keys[0]),
        };
    }

    /// <param name="kind">The operator, or null for a single key.</param>
    private sealed class Node(SearchOperator? kind)
    {
        public SearchOperator? Kind => kind;

        public SearchKey? Key { get; init; }

        public List<Node> Children { get; private set; } = [];

        /// <summary>Operands as the client wrote them, before flattening.</summary>
        public int Operands { get; private set; }

        public void Add(Node operand)
        {
            Operands++;
            if (operand.Kind != kind || kind == SearchOperator.Not)
            {
                Children.Add(operand);
                return;
            }

            // The shorter list is copied, or a chain would take quadratic time. The order does not affect the result.
            var (longer, shorter) = Children.Count >= operand.Children.Count
                ? (Children, operand.Children) : (operand.Children, Children);
            longer.AddRange(shorter);
            Children = longer;
        }
    }
}
