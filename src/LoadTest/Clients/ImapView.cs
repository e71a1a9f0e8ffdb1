using System.Globalization;

namespace MailCluster.LoadTest.Clients;

/// <summary>
/// One IMAP session's view of a mailbox. Each untagged response must be consistent with this view and with the
/// responses that other sessions received.
/// </summary>
/// <param name="since">When the mailbox was selected, on the loop's clock.</param>
/// <param name="contradicts">Receives each inconsistent response and the reason.</param>
internal sealed class ImapView(ImapMailbox mailbox, long since, Action<string, string> contradicts)
{
    private readonly List<uint> _uids = [];
    private readonly Dictionary<uint, ulong> _modSeqs = [];

    /// <summary>UIDs, indexed by sequence number minus one. 0 means that the UID is not known yet.</summary>
    public IReadOnlyList<uint> Uids => _uids;

    /// <param name="response">The response without "* " and literals.</param>
    public void Take(string response, long now)
    {
        var words = response.Split(' ', 3);
        if (words[0] is "OK" && Number(response, "[UIDVALIDITY ") is { } validity)
        {
            var before = mailbox.UidValidity;
            Check(before == 0 || before == validity, response, $"the UIDVALIDITY was {before}");
            mailbox.UidValidity = (uint)validity;
        }

        if (words.Length < 2
            || !int.TryParse(words[0], NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return;
        }

        switch (words[1].TrimEnd())
        {
            case "EXISTS":
                if (Check(number >= _uids.Count, response, $"the message count was already {_uids.Count}"))
                {
                    _uids.AddRange(Enumerable.Repeat(0u, number - _uids.Count));
                }

                break;
            case "EXPUNGE" when Check(number >= 1 && number <= _uids.Count, response, $"the count is {_uids.Count}"):
                mailbox.Remove(_uids[number - 1], now);
                _uids.RemoveAt(number - 1);
                break;
            case "FETCH" when Check(number >= 1 && number <= _uids.Count, response, $"the count is {_uids.Count}"):
                Take(response, number - 1);
                break;
        }
    }

    /// <summary>Checks that a UID in a SEARCH result belongs to a message that this session knows.</summary>
    public void Find(string response, uint uid) =>
        Check(_uids.Contains(uid) || _uids.Contains(0), response, $"no message has UID {uid}");

    public static uint? UidOf(string response) => (uint?)Number(response, "UID ");

    private void Take(string response, int index)
    {
        if (UidOf(response) is not { } uid)
        {
            return;
        }

        var known = _uids[index];
        if (known == 0)
        {
            var before = _uids.Take(index).LastOrDefault(static other => other > 0);
            Check(uid > before, response, $"the preceding message has UID {before}");
            Check(!mailbox.IsGone(uid, since), response, "the message had been expunged");
            _uids[index] = uid;
        }
        else
        {
            Check(known == uid, response, $"its UID was {known}");
        }

        if (Number(response, "MODSEQ (") is { } modSeq && FlagsOf(response) is { } flags)
        {
            Check(_modSeqs.GetValueOrDefault(uid) <= modSeq, response, $"MODSEQ was {_modSeqs.GetValueOrDefault(uid)}");
            _modSeqs[uid] = modSeq;
            var otherwise = mailbox.RecordFlags(uid, modSeq, flags);
            Check(otherwise is null, response, $"another session received the flags ({otherwise})");
        }
    }

    /// <summary>Returns the flags sorted and without \Recent, which differs between sessions.</summary>
    private static string? FlagsOf(string response)
    {
        var at = response.IndexOf("FLAGS (", StringComparison.Ordinal);
        if (at < 0)
        {
            return null;
        }

        at += "FLAGS (".Length;
        var flags = response[at..response.IndexOf(')', at)].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return string.Join(' ', flags.Where(static flag => flag != "\\Recent").Order(StringComparer.Ordinal));
    }

    private static ulong? Number(string text, string before)
    {
        var at = text.IndexOf(before, StringComparison.Ordinal);
        if (at < 0)
        {
            return null;
        }

        at += before.Length;
        var end = at;
        while (end < text.Length && char.IsAsciiDigit(text[end]))
        {
            end++;
        }

        var digits = text.AsSpan(at, end - at);
        return ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    private bool Check(bool holds, string response, string why)
    {
        if (!holds)
        {
            contradicts(response, why);
        }

        return holds;
    }
}
