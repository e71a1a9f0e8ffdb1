using MailCluster.Frontend.Admin;

namespace MailCluster.Import.Users;

/// <summary>Reads a list of aliases, which is CSV with a column of targets, virtual(5) or aliases(5).</summary>
internal static class AliasFile
{
    public static void Read(string text, UserList list) =>
        (CsvUsers.HasTargets(text) ? (Action<string, UserList>)CsvUsers.Read : VirtualAliases.Read)(text, list);

    /// <summary>A row that would add a user is an error.</summary>
    public static void ReadWithoutUsers(string text, UserList list)
    {
        Read(text, list);
        list.Faults.AddRange(list.Users.Select(static user => new ImportNote(
            user.Line, $"{user.Address} has no target or has a password; import users separately")));
    }
}
