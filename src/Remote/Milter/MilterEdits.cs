using System.Buffers.Binary;
using System.Text;
using MailCluster.Shared.Smtp;

namespace MailCluster.Remote.Milter;

/// <summary>
/// Collects a milter's changes to one message. Recipients are rejected at RCPT; all other changes arrive between the
/// end of the message and the final verdict.
/// </summary>
internal sealed class MilterEdits
{
    /// <summary>The size limit for all changes to one message.</summary>
    private const int OctetsMax = 64 * 1024;

    private readonly List<MilterField> _inserted = [];
    private readonly List<MilterField> _added = [];
    private readonly List<MilterChange> _changes = [];
    private readonly List<MilterRecipient> _addedRecipients = [];
    private readonly List<string> _removedRecipients = [];
    private readonly List<MilterRefusal> _refusedRecipients = [];
    private string? _sender;
    private int _octets;
    private bool _isQuarantined;

    /// <returns>The number of recipients rejected so far.</returns>
    public int Refuse(int index, SmtpReply reply)
    {
        _refusedRecipients.Add(new(index, reply));
        return _refusedRecipients.Count;
    }

    /// <returns>False if the reply is not a modification.</returns>
    public bool Take(MilterAnswer answer, ReadOnlySpan<byte> content)
    {
        switch (answer)
        {
            case MilterAnswer.AddHeader:
                _added.Add(Field(ref content));
                break;
            case MilterAnswer.InsertHeader:
                // Index 0 is above our own Received: field and 1 is below it. That field stays on top in both cases.
                var place = Number(ref content);
                _inserted.Insert((int)Math.Clamp(place - 1L, 0, _inserted.Count), Field(ref content));
                break;
            case MilterAnswer.ChangeHeader:
                var occurrence = Math.Clamp(Number(ref content), 1, int.MaxValue);
                var (name, value) = Field(ref content);
                _changes.Add(new(name, (int)occurrence, value.Length == 0 ? null : value));
                break;
            case MilterAnswer.AddRecipient:
                _addedRecipients.Add(new(Address(ref content), ""));
                break;
            case MilterAnswer.AddRecipientWithParameters:
                _addedRecipients.Add(new(Address(ref content), content.IsEmpty ? "" : Text(ref content)));
                break;
            case MilterAnswer.RemoveRecipient:
                var removed = Address(ref content);
                _removedRecipients.Add(removed);
                _addedRecipients.RemoveAll(
                    added => added.Address.Equals(removed, StringComparison.OrdinalIgnoreCase));
                break;
            case MilterAnswer.ChangeSender:
                _sender = Address(ref content);

                // The new MAIL parameters are ignored: they describe the message and its client, which are known.
                _ = content.IsEmpty ? "" : Text(ref content);
                break;
            case MilterAnswer.Quarantine:
                _ = Text(ref content);
                _isQuarantined = true;
                break;
            default:
                return false;
        }

        return content.IsEmpty && _octets <= OctetsMax ? true : throw Broken(answer);
    }

    public MilterVerdict.Pass Verdict() => new()
    {
        Fields = [.. _inserted, .. _added],
        Changes = [.. _changes],
        AddedRecipients = [.. _addedRecipients],
        RemovedRecipients = [.. _removedRecipients],
        RefusedRecipients = [.. _refusedRecipients],
        Sender = _sender,
        IsQuarantined = _isQuarantined,
    };

    private static uint Number(ref ReadOnlySpan<byte> content)
    {
        if (!BinaryPrimitives.TryReadUInt32BigEndian(content, out var number))
        {
            throw Broken(MilterAnswer.InsertHeader);
        }

        content = content[4..];
        return number;
    }

    private MilterField Field(ref ReadOnlySpan<byte> content)
    {
        var name = Text(ref content);
        return name.Length > 0 && name.All(letter => letter is > ' ' and < '\x7f' and not ':')
            ? new(name, Text(ref content))
            : throw Broken(MilterAnswer.AddHeader);
    }

    private string Address(ref ReadOnlySpan<byte> content) => Text(ref content).Trim('<', '>');

    private string Text(ref ReadOnlySpan<byte> content)
    {
        var end = content.IndexOf((byte)0);
        if (end < 0)
        {
            throw Broken(MilterAnswer.AddHeader);
        }

        var text = Encoding.UTF8.GetString(content[..end]);
        content = content[(end + 1)..];
        _octets += end + 1;
        return text;
    }

    private static MilterFaultException Broken(MilterAnswer answer) =>
        new(MilterFault.Protocol, $"a message modification is malformed or too large ({answer})");
}
