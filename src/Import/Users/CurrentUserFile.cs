using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Commands;
using MailCluster.Shared.Text;

namespace MailCluster.Import.Users;

/// <summary>An old server's list of users, which is read again whenever it changes. Any thread may call it.</summary>
/// <param name="create">Returns an empty list that has the options for reading the file.</param>
internal sealed class CurrentUserFile(string path, string? format, Func<UserList> create)
{
    private readonly Lock _gate = new();
    private (DateTime Time, long Length) _version;
    private UserList? _list;
    private ILookup<string, ImportedUserRow>? _rows;

    /// <exception cref="CommandException">The file cannot be read, or has errors.</exception>
    public void Refresh()
    {
        lock (_gate)
        {
            var version = ReadVersion();
            if (_list is not null && version == _version)
            {
                return;
            }

            var files = new SourceFiles(path, null);
            var list = create();
            ImportUsersCommand.ReadInto(list, files, format);
            _ = ImportUsersCommand.ClearPasswords(list);
            ImportUsersCommand.Refuse(files, list.Faults, "No user is switched until the list is corrected.");
            _rows = list.Users.ToLookup(static row => DomainName.FoldAddress(row.Address));
            _list = list;
            _version = version;
        }
    }

    /// <summary>Returns a list with only this user, or null if the file does not have the user.</summary>
    /// <exception cref="CommandException">The file cannot be read, has errors, or has the user twice.</exception>
    public UserList? Find(string address)
    {
        lock (_gate)
        {
            Refresh();
            return _rows![DomainName.FoldAddress(address)].ToArray() switch
            {
                [] => null,
                [var row] => ListOf(row),
                _ => throw new CommandException(ExitCode.NoInput, $"{path} has {address} twice."),
            };
        }
    }

    /// <summary>A file that is missing has no version. The attempt to read it reports the cause.</summary>
    private (DateTime Time, long Length) ReadVersion()
    {
        var file = new FileInfo(MaildirPaths.Resolve(path));
        return file.Exists ? (file.LastWriteTimeUtc, file.Length) : default;
    }

    private UserList ListOf(ImportedUserRow row)
    {
        var one = create();
        one.Users.Add(row);
        one.LockedPasswords.UnionWith(_list!.LockedPasswords.Contains(row.Line) ? [row.Line] : []);
        one.WithoutStatus.UnionWith(_list.WithoutStatus.Contains(row.Line) ? [row.Line] : []);
        return one;
    }
}
