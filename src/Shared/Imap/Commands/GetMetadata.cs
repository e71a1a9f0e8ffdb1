using System.Buffers;
using System.Text;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// GETMETADATA. RFC 5464 §4.2: "GETMETADATA" [SP getmetadata-options] SP mailbox SP entries. The RFC's examples put the
/// options after the mailbox, and one lists entries without parentheses, so these forms are accepted too.
/// </summary>
internal static class GetMetadata
{
    private static readonly SearchValues<char> NeedQuotes = SearchValues.Create(" (){\"\\");

    public static readonly ImapCommandSpec Spec = new("GETMETADATA", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        var request = new Request();
        if (!TryTakeOptions(ref arguments, request) || !arguments.TryTakeFolder(session.IsUtf8, out var name)
            || !arguments.TryTakeSpace() || !TryTakeOptions(ref arguments, request)
            || !TryTakeEntries(ref arguments, request.Entries) || !arguments.IsAtEnd)
        {
            session.Bad("GETMETADATA expects options, a mailbox name and entries below /private or /shared");
            return;
        }

        FindOwner(session, name, folder => session.Ask(
            new ImapEffect.ReadAnnotations(folder), stored => Respond(session, folder, request, stored)));
    }

    /// <summary>Continues with the folder, or with null for the empty name, which stands for the server.</summary>
    public static void FindOwner(ImapSession session, string? name, Action<FolderRow?> then)
    {
        if (name is "")
        {
            then(null);
        }
        else
        {
            Folders.Find(session, name, AccessRights.Lookup, folder => then(folder));
        }
    }

    private static void Respond(ImapSession session, FolderRow? folder, Request request, Annotation[] stored)
    {
        if (folder?.AnnouncedUse is { } use)
        {
            stored = [.. stored, new(Annotation.SpecialUse, Encoding.ASCII.GetBytes(use))];
        }

        // A missing entry is left out (RFC 5464 §4.2.2). Dovecot shows it as NIL, which MailKit cannot parse.
        var found = stored.Where(entry => request.Entries.Exists(name => IsWithin(entry.Name, name, request.Depth)))
            .ToLookup(entry => entry.Value!.Length > request.MaxSize);
        if (found[false].Any())
        {
            session.Output.Say("* METADATA ");
            session.Output.SayFolder(folder?.Name ?? "", session.IsUtf8);
            foreach (var (index, entry) in found[false].Index())
            {
                session.Output.Say(index == 0 ? " (" : " ");
                Write(session.Output, entry);
            }

            session.Output.Say(")\r\n");
        }

        var longest = found[true].Max(static entry => entry.Value?.Length);
        session.Ok("GETMETADATA completed", longest is null ? null : $"METADATA LONGENTRIES {longest}");
    }

    private static bool IsWithin(string name, string top, int depth) =>
        name.StartsWith(top, StringComparison.Ordinal) && name.AsSpan(top.Length) is [] or ['/', ..]
        && name.AsSpan(top.Length).Count('/') <= depth;

    private static void Write(IBufferWriter<byte> output, Annotation entry)
    {
        if (entry.Name.AsSpan().ContainsAny(NeedQuotes))
        {
            output.SayString(entry.Name);
        }
        else
        {
            output.Say(entry.Name);
        }

        var value = entry.Value!;
        if (value.Contains((byte)0))
        {
            // Only a literal8 can carry NUL (RFC 5464 §5).
            output.Say($" ~{{{value.Length}}}\r\n");
            output.Write(value);
        }
        else
        {
            output.Say(" ");
            output.SayString(value);
        }
    }

    /// <summary>Consumes a list of options and the space after it, if one is next.</summary>
    private static bool TryTakeOptions(ref ImapArguments arguments, Request request)
    {
        var ahead = arguments;
        if (!ahead.TryTake((byte)'(') || !(ahead.TryTakeWord("MAXSIZE"u8) || ahead.TryTakeWord("DEPTH"u8)))
        {
            return true;
        }

        _ = arguments.TryTake((byte)'(');
        do
        {
            if (!arguments.TryTakeAtom(out var option) || !arguments.TryTakeSpace())
            {
                return false;
            }

            switch (option.ToUpperInvariant())
            {
                case "MAXSIZE" when arguments.TryTakeNumber(out var size):
                    request.MaxSize = size;
                    break;
                case "DEPTH" when arguments.TryTakeWord("infinity"u8):
                    request.Depth = int.MaxValue;
                    break;
                case "DEPTH" when arguments.TryTakeNumber(out var depth) && depth <= 1:
                    request.Depth = (int)depth;
                    break;
                default:
                    return false;
            }
        }
        while (arguments.TryTakeSpace());
        return arguments.TryTake((byte)')') && arguments.TryTakeSpace();
    }

    private static bool TryTakeEntries(ref ImapArguments arguments, List<string> entries)
    {
        var isList = arguments.TryTake((byte)'(');
        do
        {
            if (entries.Count == Annotation.CountMax || !arguments.TryTakeText(out var text)
                || Annotation.Normalize(text, isPrefix: true) is not { } name)
            {
                return false;
            }

            entries.Add(name);
        }
        while (arguments.TryTakeSpace());
        return !isList || arguments.TryTake((byte)')');
    }

    private sealed class Request
    {
        public List<string> Entries { get; } = [];

        public uint MaxSize { get; set; } = uint.MaxValue;

        public int Depth { get; set; }
    }
}
