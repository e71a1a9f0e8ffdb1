using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// APPEND stores one or more messages atomically (RFC 9051 §6.3.12, RFC 3502 §3). The syntax is "APPEND" SP mailbox
/// 1*(SP [flag-list SP] [date-time SP] literal). With UTF8=ACCEPT, a literal may be wrapped in "UTF8 (…)" (RFC 6855
/// §4).
/// </summary>
internal static class Append
{
    public static readonly ImapCommandSpec Spec = new("APPEND", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    /// <summary>Whether the literal announced at the end of the text is the first message of an APPEND.</summary>
    /// <param name="text">The command so far, starting with its tag.</param>
    public static bool IsMessageNext(ReadOnlySpan<byte> text, bool isUtf8)
    {
        var arguments = new ImapArguments(text[(text.IndexOf((byte)' ') + 1)..]);
        return arguments.TryTakeWord("APPEND"u8) && arguments.TryTakeSpace()
            && arguments.TryTakeFolder(isUtf8, out _) && arguments.TryTakeSpace()
            && TryTakeTerms(ref arguments, out _)
            && (arguments.IsNext((byte)'{') || arguments.IsNext((byte)'~'));
    }

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name)
            || !TryTakeMessages(session, ref arguments, out var messages))
        {
            session.Bad("APPEND expects a mailbox name and one or more messages");
            return;
        }

        if (session.Arrived.Any(static message => message.IsRefused))
        {
            session.No("UNAVAILABLE", "The message could not be stored");
            return;
        }

        if (messages.Any(message => Folders.RefusesLongKeyword(session, message.Keywords)))
        {
            return;
        }

        Folders.Find(session, name, AccessRights.Insert, folder => Put(session, folder, messages));
    }

    private static void Put(ImapSession session, FolderRow folder, ImmutableArray<PutMessage> messages)
    {
        var octets = messages.Sum(static message => (long)message.Octets);
        var put = new ImapEffect.Change(new MailboxChange.Put(folder.Id, messages), octets) { Access = folder.Access };
        session.Ask(put, changed =>
        {
            if (changed.Outcome == ChangeOutcome.Done)
            {
                // UIDs are told only to a user who may select the folder (RFC 4315 §3).
                session.Ok("APPEND completed", !folder.Rights.Has(AccessRights.Read) ? null
                    : $"APPENDUID {changed.UidValidity.Value} {UidsOf(changed, messages)}");
            }
            else if (changed.Outcome == ChangeOutcome.LimitReached && !folder.Rights.Has(AccessRights.Read))
            {
                PutWithKnownKeywords(session, folder, messages, []);
            }
            else if (changed.Outcome == ChangeOutcome.LimitReached)
            {
                session.Ask(
                    new ImapEffect.ReadFolder(folder.Id) { Access = folder.Access },
                    opened => PutWithKnownKeywords(session, folder, messages, opened.View?.Keywords ?? []));
            }
            else
            {
                Folders.Refuse(session, changed.Outcome);
            }
        });
    }

    /// <summary>Setting flags is only a SHOULD (RFC 9051 §6.3.12): keywords that do not fit are dropped.</summary>
    private static void PutWithKnownKeywords(
        ImapSession session, FolderRow folder, ImmutableArray<PutMessage> messages, ImmutableArray<string> keywords)
    {
        var known = keywords.ToHashSet(StringComparer.OrdinalIgnoreCase);
        if (messages.All(message => known.IsSupersetOf(message.Keywords)))
        {
            Folders.Refuse(session, ChangeOutcome.LimitReached);
            return;
        }

        session.Output.Say("* NO [LIMIT] The mailbox has too many keywords; new ones are not stored\r\n");
        Put(session, folder, [.. messages.Select(each => each with
        {
            Keywords = [.. each.Keywords.Where(known.Contains)],
        })]);
    }

    private static string UidsOf(MailboxChanged changed, ImmutableArray<PutMessage> messages) => messages.Length == 1
        ? $"{changed.FirstUid.Value}" : $"{changed.FirstUid.Value}:{changed.FirstUid.Value + messages.Length - 1}";

    /// <summary>Parses the arguments of each message that was received. There must be at least one.</summary>
    private static bool TryTakeMessages(
        ImapSession session, ref ImapArguments arguments, out ImmutableArray<PutMessage> messages)
    {
        var read = ImmutableArray.CreateBuilder<PutMessage>(session.Arrived.Length);
        messages = [];
        foreach (var arrived in session.Arrived)
        {
            if (!arguments.TryTakeSpace() || !TryTakeTerms(ref arguments, out var terms)
                || !arguments.TrySkipMessage())
            {
                return false;
            }

            read.Add(new PutMessage(
                arrived.Body, arrived.Octets, arrived.WireOctets, arrived.Traits,
                (terms.Date ?? session.Now).ToUnixTimeMilliseconds(), terms.Flags, terms.Keywords));
        }

        messages = read.MoveToImmutable();
        return messages.Length > 0 && arguments.IsAtEnd;
    }

    /// <summary>Parses the optional flags and date before a message.</summary>
    private static bool TryTakeTerms(ref ImapArguments arguments, out Terms terms)
    {
        terms = new(MessageAttributes.None, [], null);
        if (arguments.IsNext((byte)'('))
        {
            if (!arguments.TryTakeFlags(out var flags, out var keywords) || !arguments.TryTakeSpace())
            {
                return false;
            }

            terms = new(flags, keywords, null);
        }

        if (arguments.IsNext((byte)'"'))
        {
            if (!arguments.TryTakeDateTime(out var date) || !arguments.TryTakeSpace())
            {
                return false;
            }

            terms = terms with { Date = date };
        }

        return !arguments.TryTakeWord("UTF8"u8) || (arguments.TryTakeSpace() && arguments.TryTake((byte)'('));
    }

    /// <param name="Date">The INTERNALDATE, or null for the current time.</param>
    private readonly record struct Terms(
        MessageAttributes Flags, ImmutableArray<string> Keywords, DateTimeOffset? Date);
}
