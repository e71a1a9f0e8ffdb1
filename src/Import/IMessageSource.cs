namespace MailCluster.Frontend.Import;

/// <summary>Another server's mailbox, in the order in which its messages are to be listed.</summary>
internal interface IMessageSource
{
    /// <summary>What <see cref="SourceMessage.Progress"/> counts up to.</summary>
    long Total { get; }

    /// <summary>Folders beside this one, which are not read: with the number of their messages, for people.</summary>
    IReadOnlyList<string> OtherFolders => [];

    /// <summary>UIDVALIDITY of the folder at its server, after it was opened; 0: its UIDs are not to be kept.</summary>
    uint UidValidity => 0;

    /// <summary>It has UIDs or keywords. Otherwise what comes into the inbox is as if it was delivered.</summary>
    bool HasPlaces => false;

    /// <summary>Reading it takes the network: a dry run counts by the sizes that its server names.</summary>
    bool IsRemote => false;

    /// <summary>Before it is read.</summary>
    /// <exception cref="SourceFault">It cannot be opened.</exception>
    /// <exception cref="FolderFault">Its server refuses it, or does not have it any more.</exception>
    Task OpenAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Before these are opened, all that are sent together; perhaps again, when they are sent again.</summary>
    /// <exception cref="SourceFault">Its server does not answer any more.</exception>
    /// <exception cref="FolderFault">As of <see cref="OpenAsync"/>.</exception>
    Task FetchAsync(IReadOnlyList<SourceMessage> messages, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <exception cref="SourceFault">It cannot be read, or is not what it should be.</exception>
    IEnumerable<SourceMessage> Read();
}

/// <summary>What is wrong with a source, for the administrator.</summary>
internal sealed class SourceFault(string message) : Exception(message);

/// <summary>One folder of a source cannot be read; the others may.</summary>
internal sealed class FolderFault(string message) : Exception(message);
