using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Shared.Sieve.Running;

/// <summary>The state that passes from one script to the next during a delivery.</summary>
internal sealed class SieveState(SieveInput input)
{
    private int _edits;

    public SieveInput Input => input;

    /// <summary>The owner of the active script that is running.</summary>
    public SieveLevel Level { get; private set; }

    public SieveHeader Header { get; private set; } = input.Header;

    /// <summary>Null while the header is unchanged.</summary>
    public SieveHeader? EditedHeader => Header == input.Header ? null : Header;

    /// <summary>The size includes the edits of the header (RFC 5293 §7).</summary>
    public long Size => input.Size + (EditedHeader is null ? 0 : Header.Length - input.Header.Length);

    /// <summary>The internal variable of RFC 5232 §3.</summary>
    public ImmutableArray<string> Flags { get; set; } = [];

    public ImmutableArray<DuplicateMark> Marks { get; set; } = [];

    /// <summary>The first data that was missing from the input. The run ends when this is set.</summary>
    public SieveNeed? Need { get; set; }

    /// <summary>The part that the innermost "foreverypart" is at, or null outside a loop.</summary>
    public SievePart? Part { get; set; }

    /// <summary>The line of the command or test that is running.</summary>
    public int Line { get; set; }

    /// <summary>Returns 32 hexadecimal digits that identify a list of strings.</summary>
    public static string Hash(params string?[] parts) => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes(string.Concat(parts.Select(static part => $"{part?.Length}:{part}")))),
        0, 16);

    /// <summary>Keeps the marks of each level apart, so that a user cannot set those of the tenant's script.</summary>
    public string KeyOf(string hash) => Level == SieveLevel.User ? hash : Hash(hash, Level.ToString(), null);

    /// <summary>Returns a copy for the next script.</summary>
    public SieveState For(SieveLevel level)
    {
        var next = (SieveState)MemberwiseClone();
        (next.Level, next.Part) = (level, null);
        return next;
    }

    /// <summary>Returns null, and sets the need, if the body has not been read yet.</summary>
    public SieveBody? RequireBody()
    {
        Need ??= input.Body is null ? new SieveNeed.Body() : null;
        return input.Body;
    }

    public void Edit(SieveHeader header)
    {
        if (header != Header && ++_edits > SieveLimits.HeaderEdits)
        {
            throw new SieveException($"The script edits the header more than {SieveLimits.HeaderEdits} times.");
        }

        Header = header;
    }

    /// <summary>Returns the fields with these names, in the order of the names (RFC 5260 §6).</summary>
    /// <param name="part">Null for the header of the message.</param>
    public List<SieveField> Fields(List<string> names, SievePart? part = null)
    {
        var (fields, header) = (new List<SieveField>(), part?.Header ?? Header);
        foreach (var name in names)
        {
            input.Work.Spend(10 + (4L * header.Fields.Length));
            foreach (var field in header.Fields)
            {
                if (field.Is(name))
                {
                    input.Work.Spend(50);
                    fields.Add(field);
                }
            }
        }

        return fields;
    }

    /// <summary>Like Fields, but only the field that ":index" and ":last" select, if the node has them.</summary>
    public List<SieveField> Fields(List<string> names, Syntax.SieveNode node, SievePart? part = null)
    {
        var fields = Fields(names, part);
        return node.Tag("index")?.Value.Number is not { } index ? fields
            : index > fields.Count ? []
            : [fields[node.Has("last") ? fields.Count - (int)index : (int)index - 1]];
    }
}
