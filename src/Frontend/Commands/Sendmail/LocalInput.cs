namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>Reads standard input as bytes, because a message can be in any charset.</summary>
internal sealed class LocalInput(BufferedStream input, int bytesMax)
{
    /// <summary>
    /// Returns a line without its end, or null at the end of the input. A line above the limit is cut.
    /// </summary>
    public byte[]? ReadLine()
    {
        var line = new MemoryStream();
        int next;
        while ((next = input.ReadByte()) is >= 0 and not '\n')
        {
            if (line.Length <= bytesMax)
            {
                line.WriteByte((byte)next);
            }
        }

        // A program that converts CRLF text once more writes CR CR LF.
        return next < 0 && line.Length == 0 ? null : line.ToArray().AsSpan().TrimEnd((byte)'\r').ToArray();
    }

    /// <summary>Returns the message with CRLF line ends.</summary>
    /// <param name="isSmtp">
    /// Removes the dot that SMTP adds to a line, and requires the final one (RFC 5321 §4.5.2).
    /// </param>
    /// <exception cref="MailCluster.Admin.Commands.CommandException">It is too large or incomplete.</exception>
    public byte[] ReadMessage(bool endsAtDot, bool isSmtp)
    {
        var message = new MemoryStream();
        byte[]? line;
        while ((line = ReadLine()) is not null && !(endsAtDot && line is [(byte)'.']))
        {
            if (message.Length <= bytesMax)
            {
                message.Write(line.AsSpan(isSmtp && line is [(byte)'.', ..] ? 1 : 0));
                message.Write("\r\n"u8);
            }
        }

        return message.Length > bytesMax ? throw LocalMessage.Invalid($"The message has more than {bytesMax} bytes.")
            : isSmtp && line is null ? throw LocalMessage.Invalid("The input ended before the final dot.")
            : message.ToArray();
    }
}
