using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Testing;

/// <summary>In-memory folders that execute an IMAP session's requests immediately.</summary>
public sealed class ScriptedMailbox
{
    private readonly List<Folder> _folders = [];
    private readonly SortedSet<string> _subscribed = new(StringComparer.Ordinal);
    private readonly Dictionary<FolderId, FolderView> _views = [];
    private ImmutableArray<string> _keywords = [];
    private long _modSeq = 1;
    private long _number = 100;

    /// <param name="messages">
    /// The number of messages in INBOX. Each has at least 100 bytes, and the second is marked as seen.
    /// </param>
    public ScriptedMailbox(int messages)
    {
        _folders.Add(new Folder(FolderId.Inbox, FolderName.Inbox, null));
        for (var i = 0; i < messages; i++)
        {
            Add(i == 1 ? MessageAttributes.Seen : MessageAttributes.None);
        }
    }

    public ImmutableArray<Uid> RemovedElsewhere { get; private set; } = [];

    /// <summary>Simulates another session that "reads" or "removes" a message in INBOX.</summary>
    public void ChangeElsewhere(string does, Uid uid)
    {
        var message = _folders[0].Messages.Single(each => each.Uid == uid);
        RemovedElsewhere = does == "removes" ? RemovedElsewhere.Add(uid) : RemovedElsewhere;
        Change(does switch
        {
            "removes" => new MailboxChange.Remove(FolderId.Inbox, [message.Number], message.Octets),
            "reads" => new MailboxChange.SetFlags(
                FolderId.Inbox, [message.Number], new(default, MessageAttributes.Seen, false, [], []), null),
            _ => throw new ArgumentOutOfRangeException(nameof(does)),
        });
    }

    /// <summary>Simulates the arrival of a message.</summary>
    public void Add(MessageAttributes flags = MessageAttributes.None)
    {
        _modSeq++;
        var octets = 100 + (uint)_folders[0].Messages.Count;
        Put(_folders[0], new PutMessage(new BodyId(_number), octets, octets, default, Date(_number), flags, []));
    }

    public MailboxFolders List() => new(
        [.. _folders.Select(folder => new FolderRow(
            folder.Id, folder.Name, new UidValidity(7), new Uid(folder.UidNext), new ModSeq(_modSeq), folder.Use,
            new Uid(folder.RecentFrom))
        {
            Counts = new FolderCounts(
                folder.Messages.Count, folder.Messages.Count(static message => !message.IsSeen),
                folder.Messages.Count(static message => message.IsDeleted),
                folder.Messages.Count(message => message.Uid.Value >= folder.RecentFrom),
                folder.Messages.Sum(static message => message.WireOctets)),
        })],
        [.. _subscribed], IsNew: false);

    /// <summary>
    /// Returns the folder's view, or null if there is no such folder. The instance is reused until something changes.
    /// </summary>
    public FolderView? View(FolderId id)
    {
        if (_folders.Find(folder => folder.Id == id) is not { } folder)
        {
            return null;
        }

        if (!_views.TryGetValue(id, out var view) || view.HighestModSeq.Value != _modSeq)
        {
            _views[id] = view = new FolderView(
                id, new UidValidity(7), new Uid(folder.UidNext), new ModSeq(_modSeq), _keywords,
                folder.Messages.ToArray());
        }

        return view;
    }

    public MailboxChanged Change(MailboxChange change)
    {
        _modSeq++;
        switch (change)
        {
            case MailboxChange.SetFlags set:
                SetFlags(set);
                break;
            case MailboxChange.Remove remove:
                Of(remove.Folder).Messages.RemoveAll(message => remove.Numbers.Contains(message.Number));
                break;
            case MailboxChange.Put put:
                return Put(put);
            case MailboxChange.CreateFolders create:
                _folders.AddRange(create.Folders.Select(
                    folder => new Folder(new FolderId((int)++_number), folder.Name, folder.SpecialUse)));
                break;
            case MailboxChange.RenameFolders rename:
                foreach (var (folder, name) in rename.Folders)
                {
                    Of(folder).Name = name;
                }

                break;
            case MailboxChange.DeleteFolder delete:
                _folders.Remove(Of(delete.Folder));
                break;
            case MailboxChange.Subscribe { IsSubscribed: true } subscribe:
                _subscribed.UnionWith(subscribe.Names);
                break;
            case MailboxChange.Subscribe subscribe:
                _subscribed.ExceptWith(subscribe.Names);
                break;
            case MailboxChange.SeeRecent see:
                Of(see.Folder).RecentFrom = see.UidNext.Value;
                break;
        }

        return new(ChangeOutcome.Done, new ModSeq(_modSeq));
    }

    private static long Date(long number) => 1_000_000_000_000 + (number * 1000);

    private Folder Of(FolderId id) => _folders.Find(folder => folder.Id == id)!;

    private MailboxChanged Put(MailboxChange.Put put)
    {
        var folder = Of(put.Folder);
        var first = new Uid(folder.UidNext);
        foreach (var message in put.Messages)
        {
            Put(folder, message);
        }

        if (put.From is { } from)
        {
            Of(from).Messages.RemoveAll(message => put.Moved.Contains(message.Number));
        }

        return new(ChangeOutcome.Done, new ModSeq(_modSeq), new UidValidity(7), first);
    }

    private void Put(Folder folder, PutMessage message) => folder.Messages.Add(new FolderMessage(
        new MessageNumber(++_number), new Uid(folder.UidNext++), new ModSeq(_modSeq), message.Body, message.Octets,
        message.WireOctets, message.InternalDate, message.Traits, message.Flags, Bits(message.Keywords)));

    private void SetFlags(MailboxChange.SetFlags set)
    {
        var messages = Of(set.Folder).Messages;
        foreach (var name in set.Flags.KeywordsAdded)
        {
            _ = Bits([name]);
        }

        for (var i = 0; i < messages.Count; i++)
        {
            var changed = messages[i] with
            {
                Flags = set.Flags.Of(messages[i].Flags),
                Keywords = set.Flags.Of(messages[i].Keywords, name => Bits([name])),
            };
            if (set.Numbers.Contains(messages[i].Number) && changed != messages[i]
                && (set.UnchangedSince is not { } since || messages[i].ModSeq.Value <= since.Value))
            {
                messages[i] = changed with { ModSeq = new ModSeq(_modSeq) };
            }
        }
    }

    private long Bits(ImmutableArray<string> names)
    {
        var bits = 0L;
        foreach (var name in names)
        {
            if (!_keywords.Contains(name, StringComparer.OrdinalIgnoreCase))
            {
                _keywords = _keywords.Add(name);
            }

            bits |= 1L << _keywords.IndexOf(name, StringComparer.OrdinalIgnoreCase);
        }

        return bits;
    }

    private sealed class Folder(FolderId id, string name, string? use)
    {
        public FolderId Id => id;

        public string? Use => use;

        public string Name { get; set; } = name;

        public uint UidNext { get; set; } = 1;

        public uint RecentFrom { get; set; } = 1;

        public List<FolderMessage> Messages { get; } = [];
    }
}
