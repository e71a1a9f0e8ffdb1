using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Milter;

/// <summary>
/// Passes one message to a milter: the connection details, the envelope, each header field, and the body in chunks. The
/// milter can return its verdict after any step, and the remaining steps are then skipped.
/// </summary>
internal sealed class MilterConversation(
    MilterChannel channel, MilterAgreement agreement, MilterMessage message, MilterTime time)
{
    /// <summary>libmilter's MILTER_CHUNK_SIZE.</summary>
    private const int BodyPieceOctets = 65_535;

    private readonly MilterEdits _edits = new();
    private bool _isBodyUnwanted;

    /// <summary>
    /// The connection can be reused. libmilter accepts QUIT_NC only if its last reply was "continue", and ignores it
    /// otherwise.
    /// </summary>
    public bool IsOpenEnded { get; private set; }

    public async ValueTask<MilterVerdict> RunAsync()
    {
        var fields = new FieldReader(message.Octets);
        return await ShowClientAsync().ConfigureAwait(false)
            ?? await ShowEnvelopeAsync().ConfigureAwait(false)
            ?? await ShowHeaderAsync(fields).ConfigureAwait(false)
            ?? await ShowBodyAsync(fields.Offset).ConfigureAwait(false)
            ?? await EndAsync(fields.Offset).ConfigureAwait(false);
    }

    private async ValueTask<MilterVerdict?> ShowClientAsync()
    {
        var address = message.Client.Address is { IsIPv4MappedToIPv6: true } mapped
            ? mapped.MapToIPv4() : message.Client.Address;
        var port = message.Client.Port.ToString(CultureInfo.InvariantCulture);

        // Without a verified name, Postfix sends "unknown" in the macros and the address as the host name.
        var name = message.ClientName.Verified ?? "unknown";
        var resolve = message.ClientName.Status switch
        {
            ClientNameStatus.Verified => "OK",
            ClientNameStatus.Forged => "FORGED",
            ClientNameStatus.Unavailable => "TEMP",
            _ => "FAIL",
        };
        WriteMacros(MilterCommand.Connect, ("j", message.HostName), ("{daemon_name}", message.DaemonName),
            ("_", $"{name} [{address}]"), ("{client_name}", name), ("{client_addr}", address.ToString()),
            ("{client_port}", port), ("{client_ptr}", message.ClientName.Reverse ?? "unknown"),
            ("{client_resolve}", resolve));
        var verdict = await SendCommandAsync(
            MilterCommand.Connect, ClientContent(address), MilterSteps.WithoutConnect, MilterSteps.SilentAtConnect)
            .ConfigureAwait(false);
        if (verdict is not null)
        {
            return verdict;
        }

        WriteMacros(
            MilterCommand.Helo, ("{tls_version}", message.TlsVersion), ("{cipher}", message.Cipher));
        return await SendCommandAsync(
            MilterCommand.Helo, Texts(message.Helo), MilterSteps.WithoutHelo, MilterSteps.SilentAtHelo)
            .ConfigureAwait(false);
    }

    private byte[] ClientContent(IPAddress address)
    {
        var family = address.AddressFamily == AddressFamily.InterNetworkV6 ? (byte)'6' : (byte)'4';
        var port = new byte[2];
        BinaryPrimitives.WriteUInt16BigEndian(port, (ushort)message.Client.Port);
        return [.. Texts(message.ClientName.Verified ?? $"[{address}]"), family, .. port, .. Texts(address.ToString())];
    }

    private async ValueTask<MilterVerdict?> ShowEnvelopeAsync()
    {
        WriteMacros(MilterCommand.Mail, ("i", message.QueueId), ("{auth_type}", message.Mechanism),
            ("{auth_authen}", message.User), ("{mail_addr}", message.Sender));
        var verdict = await SendCommandAsync(
            MilterCommand.Mail, Texts($"<{message.Sender}>"), MilterSteps.WithoutMail, MilterSteps.SilentAtMail)
            .ConfigureAwait(false);
        for (var index = 0; verdict is null && index < message.Recipients.Length; index++)
        {
            var recipient = message.Recipients[index];
            WriteMacros(MilterCommand.Recipient, ("{rcpt_addr}", recipient));
            verdict = await SendCommandAsync(
                MilterCommand.Recipient, Texts($"<{recipient}>"), MilterSteps.WithoutRecipients,
                MilterSteps.SilentAtRecipient).ConfigureAwait(false);

            // Only one SMTP reply is left for all recipients. A rejected recipient is dropped and the others get the
            // message. A deferral applies to all, because the client cannot retry just that recipient.
            if (verdict is MilterVerdict.Refuse { Reply.Code: >= 500 } refuse
                && _edits.Refuse(index, refuse.Reply) < message.Recipients.Length)
            {
                verdict = null;
            }
        }

        if (verdict is not null || !agreement.KnowsData)
        {
            return verdict;
        }

        WriteMacros(MilterCommand.Data, ("i", message.QueueId));
        return await SendCommandAsync(MilterCommand.Data, default, MilterSteps.WithoutData, MilterSteps.SilentAtData)
            .ConfigureAwait(false);
    }

    private async ValueTask<MilterVerdict?> ShowHeaderAsync(FieldReader fields)
    {
        var content = new ArrayBufferWriter<byte>(256);
        while (await fields.ReadAsync(time.Token).ConfigureAwait(false) is { IsEmpty: false } field)
        {
            if (!TryWriteField(field.Span, content))
            {
                continue;
            }

            var verdict = await SendCommandAsync(
                MilterCommand.Header, content.WrittenMemory, MilterSteps.WithoutHeaders, MilterSteps.SilentAtHeader)
                .ConfigureAwait(false);
            if (verdict is not null)
            {
                return verdict;
            }
        }

        return await SendCommandAsync(
            MilterCommand.EndOfHeader, default, MilterSteps.WithoutEndOfHeader, MilterSteps.SilentAtEndOfHeader)
            .ConfigureAwait(false);
    }

    /// <summary>Writes the field's name and value, each followed by NUL. Folded lines are separated by LF.</summary>
    /// <returns>False if the field has no name.</returns>
    private bool TryWriteField(ReadOnlySpan<byte> field, ArrayBufferWriter<byte> content)
    {
        var colon = field.IndexOf((byte)':');
        if (colon < 1)
        {
            return false;
        }

        content.ResetWrittenCount();
        var value = field[(colon + 1)..].TrimEnd("\r\n"u8);
        if (!agreement.Has(MilterSteps.KeepsBlank) && value is [(byte)' ', ..])
        {
            value = value[1..];
        }

        content.Write(field[..colon].TrimEnd(" \t"u8));
        content.Write("\0"u8);
        var room = content.GetSpan(value.Length + 1);
        var length = 0;
        foreach (var octet in value)
        {
            if (octet is not ((byte)'\r' or 0))
            {
                room[length++] = octet;
            }
        }

        room[length++] = 0;
        content.Advance(length);
        return true;
    }

    private async ValueTask<MilterVerdict?> ShowBodyAsync(long offset)
    {
        if (agreement.Has(MilterSteps.WithoutBody))
        {
            return null;
        }

        var piece = ArrayPool<byte>.Shared.Rent(BodyPieceOctets);
        try
        {
            while (!_isBodyUnwanted)
            {
                var count = await message.Octets.ReadAsync(offset, piece.AsMemory(0, BodyPieceOctets), time.Token)
                    .ConfigureAwait(false);
                if (count == 0)
                {
                    break;
                }

                offset += count;
                var verdict = await SendCommandAsync(
                    MilterCommand.Body, piece.AsMemory(0, count), MilterSteps.None, MilterSteps.SilentAtBody)
                    .ConfigureAwait(false);
                if (verdict is not null)
                {
                    return verdict;
                }
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }

        return null;
    }

    private async ValueTask<MilterVerdict> EndAsync(long headerOctets)
    {
        WriteMacros(MilterCommand.EndOfMessage, ("i", message.QueueId));
        channel.Write(MilterCommand.EndOfMessage, []);
        await AskAsync(isLast: true).ConfigureAwait(false);
        while (true)
        {
            var (answer, content) = await channel.ReadAsync(time.Token).ConfigureAwait(false);
            if (answer == MilterAnswer.ReplaceBody)
            {
                if (!await message.NewBody.AddAsync(headerOctets, content, time.Token).ConfigureAwait(false))
                {
                    return MilterReplies.TooBig;
                }

                continue;
            }

            if (_edits.Take(answer, content.Span))
            {
                continue;
            }

            if (answer is MilterAnswer.Continue or MilterAnswer.Accept && content.IsEmpty)
            {
                IsOpenEnded = answer == MilterAnswer.Continue;
                return _edits.Verdict();
            }

            if (Judge(MilterCommand.EndOfMessage, answer, content.Span) is { } verdict)
            {
                return verdict;
            }
        }
    }

    /// <summary>Sends a command. Returns the milter's verdict, or null if it wants to continue.</summary>
    private async ValueTask<MilterVerdict?> SendCommandAsync(
        MilterCommand command, ReadOnlyMemory<byte> content, MilterSteps unwanted, MilterSteps silent)
    {
        if (agreement.Has(unwanted))
        {
            return null;
        }

        channel.Write(command, content.Span);
        if (agreement.Has(silent))
        {
            time.Step();
            await channel.SendWhenMuchAsync(time.Token).ConfigureAwait(false);
            return null;
        }

        await AskAsync(isLast: false).ConfigureAwait(false);
        while (true)
        {
            var (answer, octets) = await channel.ReadAsync(time.Token).ConfigureAwait(false);
            switch (answer)
            {
                case MilterAnswer.Continue when octets.IsEmpty:
                    return null;
                case MilterAnswer.Skip when octets.IsEmpty && command == MilterCommand.Body:
                    _isBodyUnwanted = true;
                    return null;
                case MilterAnswer.Accept when octets.IsEmpty:
                    return _edits.Verdict();
                default:
                    if (Judge(command, answer, octets.Span) is { } verdict)
                    {
                        return verdict;
                    }

                    time.Step();
                    break;
            }
        }
    }

    /// <summary>Flushes a command that needs a reply. Input that arrived earlier is a protocol error.</summary>
    private async ValueTask AskAsync(bool isLast)
    {
        if (channel.HasUnasked)
        {
            throw new MilterFaultException(MilterFault.Protocol, "the milter sent an unexpected reply");
        }

        if (isLast)
        {
            time.LastStep();
        }
        else
        {
            time.Step();
        }

        await channel.SendAsync(time.Token).ConfigureAwait(false);
    }

    /// <summary>Converts a reply to a verdict. Returns null for a progress notification.</summary>
    private static MilterVerdict? Judge(MilterCommand command, MilterAnswer answer, ReadOnlySpan<byte> content) =>
        (answer, content.IsEmpty) switch
        {
            (MilterAnswer.Progress, true) => null,
            (MilterAnswer.Discard, true) when command is not (MilterCommand.Connect or MilterCommand.Helo) =>
                MilterVerdict.Discard.Instance,
            (MilterAnswer.Reject, true) => MilterReplies.Refused,
            (MilterAnswer.Defer or MilterAnswer.ShutDown or MilterAnswer.Disconnect, true) => MilterReplies.Deferred,
            (MilterAnswer.Reply, false) when MilterReplies.Parse(content) is { } reply =>
                new MilterVerdict.Refuse(reply),
            _ => throw new MilterFaultException(
                MilterFault.Protocol, $"invalid reply 0x{(byte)answer:x2} ({content.Length} bytes) to {command}"),
        };

    private void WriteMacros(MilterCommand command, params ReadOnlySpan<(string Name, string? Value)> macros)
    {
        var text = new StringBuilder().Append((char)command);
        foreach (var (name, value) in macros)
        {
            if (value is not null)
            {
                text.Append(name).Append('\0').Append(value).Append('\0');
            }
        }

        channel.Write(MilterCommand.Macros, Encoding.UTF8.GetBytes(text.ToString()));
    }

    private static byte[] Texts(string text) => Encoding.UTF8.GetBytes(text + "\0");
}
