using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// LIST (RFC 9051 §6.3.9), with the options of RFC 5258 §3, RFC 5819 §2, RFC 6154 §2 and RFC 8440 §3. An empty pattern
/// requests the hierarchy separator.
/// </summary>
internal static class List
{
    public static readonly ImapCommandSpec Spec = new("LIST", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    private const int PatternsMost = 1000;

    /// <summary>
    /// The limit for the total length of all patterns. Clients list each folder that they synchronize by name.
    /// </summary>
    private const int PatternLengthMax = 64 * 1024;

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        var options = new Options();
        if (!options.TryTakeSelection(ref arguments) || !TryTakePatterns(session, ref arguments, out var patterns)
            || !options.TryTakeReturn(ref arguments) || !arguments.IsAtEnd)
        {
            session.Bad("LIST takes a reference and a pattern");
            return;
        }

        if (patterns is [""])
        {
            session.Output.Say("* LIST (\\Noselect) \"/\" \"\"\r\n");
            session.Ok("LIST completed");
            return;
        }

        session.Ask(Question(patterns, withCounts: options.Status is { NeedsCounts: true }), folders =>
        {
            foreach (var folder in options.Choose(new ListedFolders(folders, options.IsSubscribed), patterns))
            {
                options.Write(session, folder);
            }

            session.Ok("LIST completed");
        });
    }

    /// <summary>Asks for the folders of other users only if a pattern could match one.</summary>
    public static ImapEffect.ListFolders Question(ImmutableArray<string> patterns, bool withCounts) => new(withCounts)
    {
        WithShares = patterns.Any(static pattern => pattern is ['*' or '%', ..]
            || pattern.StartsWith(SharedNamespace.UsualPrefix[0])),
    };

    /// <summary>
    /// Parses a reference and either one pattern or a list in parentheses. Patterns with wildcards are limited to about
    /// one folder name's length in total, because each of their characters is compared with every name.
    /// </summary>
    public static bool TryTakePatterns(
        ImapSession session, ref ImapArguments arguments, out ImmutableArray<string> patterns)
    {
        patterns = [];
        if (!arguments.TryTakeFolder(session.IsUtf8, out var reference) || !arguments.TryTakeSpace())
        {
            return false;
        }

        var (room, wildcardRoom) = (PatternLengthMax, FolderName.LengthMax + "/%".Length);
        var isSeveral = arguments.TryTake((byte)'(');
        do
        {
            if (!arguments.TryTakeFolder(session.IsUtf8, out var pattern) || patterns.Length == PatternsMost)
            {
                return false;
            }

            // An undecodable pattern matches nothing. An empty one requests the separator, whatever the reference.
            patterns = patterns.Add(pattern is "" ? "" : FolderName.Normalize(reference + (pattern ?? "\0")));
            room -= patterns[^1].Length;
            wildcardRoom -= ListPattern.HasWildcards(patterns[^1]) ? patterns[^1].Length : 0;
            if (room < 0 || wildcardRoom < 0)
            {
                return false;
            }
        }
        while (isSeveral && arguments.TryTakeSpace());
        return !isSeveral || arguments.TryTake((byte)')');
    }

    private sealed class Options
    {
        private bool _isSpecialUse;
        private bool _isRecursive;
        private bool _isExtended;
        private bool _saysSubscribed;
        private bool _saysRights;

        public bool IsSubscribed { get; private set; }

        public StatusItems? Status { get; private set; }

        public bool TryTakeSelection(ref ImapArguments arguments)
        {
            if (!arguments.TryTake((byte)'('))
            {
                return true;
            }

            _isExtended = true;
            while (!arguments.TryTake((byte)')'))
            {
                if (!arguments.TryTakeAtom(out var name))
                {
                    return false;
                }

                switch (name.ToUpperInvariant())
                {
                    case "SUBSCRIBED":
                        (IsSubscribed, _saysSubscribed) = (true, true);
                        break;
                    case "RECURSIVEMATCH":
                        _isRecursive = true;
                        break;
                    case "SPECIAL-USE":
                        _isSpecialUse = true;
                        break;
                    case "REMOTE":
                        break;
                    default:
                        return false;
                }

                _ = arguments.TryTakeSpace();
            }

            // RECURSIVEMATCH is valid only together with another selection option (RFC 5258 §3.1).
            return arguments.TryTakeSpace() && (!_isRecursive || IsSubscribed);
        }

        public bool TryTakeReturn(ref ImapArguments arguments)
        {
            if (!arguments.TryTakeSpace() || arguments.IsAtEnd)
            {
                return true;
            }

            _isExtended = true;
            if (!arguments.TryTakeWord("RETURN"u8) || !arguments.TryTakeSpace() || !arguments.TryTake((byte)'('))
            {
                return false;
            }

            while (!arguments.TryTake((byte)')'))
            {
                if (!arguments.TryTakeAtom(out var name))
                {
                    return false;
                }

                switch (name.ToUpperInvariant())
                {
                    case "SUBSCRIBED":
                        _saysSubscribed = true;
                        break;
                    case "MYRIGHTS":
                        _saysRights = true;
                        break;
                    case "CHILDREN" or "SPECIAL-USE":
                        // These attributes are always returned.
                        break;
                    case "STATUS" when arguments.TryTakeSpace() && StatusItems.Read(ref arguments) is { } items:
                        Status = items;
                        break;
                    default:
                        return false;
                }

                _ = arguments.TryTakeSpace();
            }

            return true;
        }

        public IEnumerable<ListedFolder> Choose(ListedFolders folders, ImmutableArray<string> patterns)
        {
            // A parent is listed only for subscribed children that do not match themselves (RFC 5258 §3.5).
            var parents = _isRecursive ? folders.AboveMissed(patterns) : null;
            return folders.Matching(patterns).Where(folder =>
                (!IsSubscribed || folder.IsSubscribed || parents?.Contains(folder.Name) == true)
                && (!_isSpecialUse || folder.Row?.AnnouncedUse is not null));
        }

        public void Write(ImapSession session, ListedFolder folder)
        {
            var output = session.Output;
            if (Status is not null && folder.Row?.Rights.Has(AccessRights.Read) == false)
            {
                folder = folder with { IsUnselectable = true };
            }

            ImapResponses.List(output, folder, _isExtended, _saysSubscribed, session.IsUtf8);
            output.Say(_isRecursive && folder.HasSubscribedBelow ? " (\"CHILDINFO\" (\"SUBSCRIBED\"))\r\n" : "\r\n");
            if (IsSubscribed && !folder.IsSubscribed)
            {
                // The folder is listed only for its children (RFC 5819 §2, RFC 8440 §3).
                return;
            }

            if (_saysRights && folder.Row is not null)
            {
                MyRights.Write(session, folder.Row);
            }

            if (Status is not null && folder is { Row: { } row, IsUnselectable: false })
            {
                Status.Write(output, row, session.IsUtf8, session.Options.MaxMessageSize);
            }
        }
    }
}
