using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Smtp.Grammar;

/// <summary>The reason why a MAIL or RCPT parameter is rejected.</summary>
public enum EsmtpParameterFault
{
    None,

    /// <summary>The parameter is malformed. The reply is 501 5.5.4 (RFC 5321 §4.2.2).</summary>
    Syntax,

    /// <summary>The parameter is not supported. The reply is 555 5.5.4 (RFC 5321 §4.1.1.11).</summary>
    Unknown,
}

/// <summary>
/// RFC 5321 §4.1.2. Mail-parameters = esmtp-param *(SP esmtp-param); esmtp-param = esmtp-keyword ["=" esmtp-value].
/// </summary>
public static class EsmtpParameters
{
    /// <summary>Reads the next parameter and the space before it.</summary>
    /// <param name="keyword">The parameter's name; empty at the end of the line.</param>
    /// <param name="hasValue">Whether the name is followed by "=".</param>
    /// <returns>False if there is a syntax error.</returns>
    public static bool TryNext(
        ref AsciiCursor cursor, out ReadOnlySpan<byte> keyword, out bool hasValue, out ReadOnlySpan<byte> value)
    {
        keyword = default;
        value = default;
        hasValue = false;
        if (cursor.IsAtEnd)
        {
            return true;
        }

        if (cursor.SkipSpaces() == 0)
        {
            return cursor.Fail();
        }

        keyword = cursor.TakeWhile(AsciiSets.Keyword);
        if (keyword.IsEmpty || keyword[0] == (byte)'-')
        {
            return cursor.Fail();
        }

        hasValue = cursor.TryTake((byte)'=');
        if (hasValue)
        {
            value = cursor.TakeWhile(AsciiSets.EsmtpValue);
            if (value.IsEmpty)
            {
                return cursor.Fail();
            }
        }

        return cursor.IsAtEnd || cursor.IsNext((byte)' ') || cursor.Fail();
    }
}
