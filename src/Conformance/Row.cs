namespace MailCluster.Conformance;

/// <summary>One requirement. rows.txt lists all rows of the requirement document, in the same order.</summary>
/// <param name="Expected">A summary of the expected behaviour. An option named in it sets the limit to test.</param>
/// <param name="Reason">Why a client cannot observe the requirement; empty if it has a probe.</param>
internal sealed record Row(string Id, string Clause, string Expected, string Reason)
{
    private const string Resource = "MailCluster.Conformance.rows.txt";

    public static IReadOnlyList<Row> All => field ??= [.. Read()];

    private static IEnumerable<Row> Read()
    {
        using var stream = typeof(Row).Assembly.GetManifestResourceStream(Resource)
            ?? throw new InvalidOperationException($"The embedded resource {Resource} is missing.");
        using var reader = new StreamReader(stream);
        while (reader.ReadLine() is { } line)
        {
            if (!line.StartsWith('#'))
            {
                var cells = line.Split('|', StringSplitOptions.TrimEntries);
                yield return new Row(cells[0], cells[1], cells[2], cells[3]);
            }
        }
    }
}
