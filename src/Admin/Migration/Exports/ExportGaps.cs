using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>An export that must be complete has met a message whose content it cannot give.</summary>
internal sealed class ExportGapException(string message) : Exception(message);

/// <summary>Collects the messages whose content an export lacks.</summary>
/// <param name="areErrors">If true, the first one ends the export.</param>
internal sealed class ExportGaps(bool areErrors)
{
    /// <summary>The report names this many messages, and only counts the others.</summary>
    private const int NamedMax = 1000;

    private readonly List<MissingMessage> _named = [];

    /// <summary>The messages for which a <see cref="LostMessage"/> notice was exported.</summary>
    public long Lost { get; private set; }

    /// <summary>The messages that were erased after their folder had been listed.</summary>
    public long Erased { get; private set; }

    public IReadOnlyList<MissingMessage> Named => _named;

    /// <exception cref="ExportGapException">The export must be complete.</exception>
    public void Add(ExportedFolder folder, in FolderMessage message, bool isLost)
    {
        var missing = new MissingMessage(
            folder.Address, folder.Row.Name, message.Uid.Value, FormattableString.Invariant($"{message.Body.Value:X}"),
            DateTimeOffset.FromUnixTimeMilliseconds(message.InternalDate),
            isLost ? MissingMessage.Lost : MissingMessage.Erased);
        if (areErrors)
        {
            throw new ExportGapException($"Message {missing.Id} of {missing.Mailbox} is {missing.Reason}.");
        }

        if (isLost)
        {
            Lost++;
        }
        else
        {
            Erased++;
        }

        if (_named.Count < NamedMax)
        {
            _named.Add(missing);
        }
    }
}
