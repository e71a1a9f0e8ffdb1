using System.Collections;
using System.IO.Compression;
using System.Text;
using MailCluster.Storage.Sqlite;

namespace MailCluster.Storage.Postgres.FullText;

/// <summary>
/// An FTS5 database that maps one range of folded terms to the slots of a <see cref="Segment"/>. A search loads only
/// the parts that hold its terms. A part is never changed, and a node has it only in memory.
/// </summary>
internal sealed class SegmentPart : IDisposable
{
    public const int PerSegment = 128;

    private const int TermsPerPart = TermSet.Range / PerSegment;

    /// <summary>A token is two letters, which give the term's position in its part.</summary>
    private const int Letters = 26;

    private const string Schema =
        "PRAGMA page_size = 512; CREATE VIRTUAL TABLE part USING "
        + "fts5(terms, content = '', columnsize = 0, detail = none, tokenize = ascii)";

    private readonly Database _database;
    private readonly int _number;

    /// <exception cref="InvalidDataException">The image is damaged.</exception>
    /// <exception cref="SqliteFault">The image is damaged. Queries may report this too.</exception>
    public SegmentPart(int number, byte[] image)
    {
        using var plain = new MemoryStream();
        using (var compressed = new ZLibStream(new MemoryStream(image), CompressionMode.Decompress))
        {
            compressed.CopyTo(plain);
        }

        _number = number;
        _database = Database.Deserialize(new(plain.GetBuffer(), 0, (int)plain.Length));
    }

    public static int NumberOf(int term) => term / TermsPerPart;

    /// <summary>Returns the stored form of a part.</summary>
    /// <param name="slots">The folded terms of each slot, in ascending order.</param>
    public static byte[] Build(int number, IReadOnlyList<ushort[]> slots)
    {
        using var database = Database.OpenInMemory();
        database.Execute(Schema + "; BEGIN");
        var (insert, tokens) = (database.Get("INSERT INTO part (rowid, terms) VALUES (?, ?)"), new StringBuilder());
        for (var slot = 0; slot < slots.Count; slot++)
        {
            var (terms, found) = (slots[slot], Array.BinarySearch(slots[slot], (ushort)(number * TermsPerPart)));
            tokens.Clear();
            for (var at = found < 0 ? ~found : found; at < terms.Length && NumberOf(terms[at]) == number; at++)
            {
                AppendToken(tokens, terms[at]);
            }

            if (tokens.Length > 0)
            {
                insert.Bind(1, slot);
                insert.Bind(2, tokens.ToString());
                insert.Run();
            }
        }

        database.Execute("COMMIT");
        using var image = new MemoryStream();
        using (var compressed = new ZLibStream(image, CompressionLevel.Optimal))
        {
            compressed.Write(database.Serialize());
        }

        return image.ToArray();
    }

    /// <summary>Returns the slots that have all these terms, which must belong to this part.</summary>
    public BitArray Match(IEnumerable<int> terms, int slots)
    {
        // Tokens that are separated by spaces must all be present (FTS5 §3.7).
        var query = _database.Get("SELECT rowid FROM part WHERE part MATCH ?");
        query.Bind(1, terms.Aggregate(new StringBuilder(), AppendToken).ToString());
        var found = new BitArray(slots);
        while (query.Step())
        {
            found[(int)query.Long(0)] = true;
        }

        query.Reset();
        return found;
    }

    /// <summary>Adds the terms of this part to the list of each slot.</summary>
    public void CopyTo(List<int>[] slots)
    {
        _database.Execute("CREATE VIRTUAL TABLE temp.posting USING fts5vocab(main, part, instance)");
        var postings = _database.Get("SELECT doc, term FROM posting");
        while (postings.Step())
        {
            var token = postings.Blob(1);
            slots[postings.Long(0)].Add((_number * TermsPerPart) + ((token[0] - 'a') * Letters) + (token[1] - 'a'));
        }

        postings.Reset();
    }

    public void Dispose() => _database.Dispose();

    private static StringBuilder AppendToken(StringBuilder tokens, int term)
    {
        var (high, low) = Math.DivRem(term % TermsPerPart, Letters);
        return tokens.Append((char)('a' + high)).Append((char)('a' + low)).Append(' ');
    }
}
