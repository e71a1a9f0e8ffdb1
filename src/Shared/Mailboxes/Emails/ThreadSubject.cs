using System.Collections.Frozen;
using System.Globalization;
using MailCluster.Shared.Imap;

namespace MailCluster.Shared.Mailboxes.Emails;

/// <summary>
/// Removes the prefixes of replies and forwards in other languages (RFC 8621 §3). IMAP's SORT and THREAD must keep to
/// the English ones of <see cref="BaseSubject"/>.
/// </summary>
internal static class ThreadSubject
{
    /// <summary>Each removal copies the subject.</summary>
    private const int PrefixesMax = 50;

    private const string Replies = """
        re aw antw antwort sv svar vs vast r rif res resp ref réf rép odp odg odpověď vá válasz ynt yan yanıt atb ats
        bls balas ateb trảlời απ σχετ отв ответ отг на відп відповідь השב תשובה رد پاسخ ตอบ ตอบกลับ उत्तर பதில்
        回复 回覆 答复 答覆 返信 회신 답장 תגובה
        """;

    private const string Forwards = """
        fw fwd wg doorst vb vl vs fs tr i rv enc pd továbbítás ilt İlt trs yml chuyểntiếp πρθ пересл הועבר
        إعادةتوجيه ส่งต่อ 转发 轉寄 轉發 転送 전달 př προωθ
        """;

    /// <summary>A prefix may have a counter or a period, as in "Re[2]:", "AW^3:" and "Rif.:".</summary>
    private const string Suffixes = "0123456789[]()^*-.";

    private static readonly FrozenSet<string> Prefixes = $"{Replies} {Forwards}"
        .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Select(SortText.Of).ToFrozenSet();

    /// <param name="subject">A base subject as <see cref="SortText"/>, without white space.</param>
    public static string WithoutPrefixes(string subject)
    {
        // Clients for right-to-left scripts put invisible marks around the prefix.
        subject = string.Concat(subject.Where(static c => char.GetUnicodeCategory(c) != UnicodeCategory.Format));
        for (var removed = 0; removed < PrefixesMax; removed++)
        {
            var colon = subject.AsSpan().IndexOfAny(':', '：');
            if (colon < 0 || !Prefixes.Contains(subject.AsSpan(0, colon).TrimEnd(Suffixes).ToString()))
            {
                break;
            }

            subject = BaseSubject.Of(subject[(colon + 1)..]);
        }

        return subject;
    }
}
