using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import;

/// <summary>
/// The file that "mailcluster export" writes for each folder. It has what Maildir and mbox cannot express: the exact
/// name, the special use, the subscription, and the keywords beyond the 26 that a Maildir can name.
/// </summary>
internal sealed class FolderDetails
{
    private readonly Dictionary<string, string[]> _keywords = [];
    private string? _name;
    private string? _specialUse;
    private bool _isSubscribed = true;

    /// <summary>A missing file gives details that change nothing.</summary>
    /// <exception cref="SourceFault">The file cannot be read.</exception>
    public static FolderDetails Read(string file)
    {
        var details = new FolderDetails();
        try
        {
            foreach (var line in File.Exists(file) ? File.ReadLines(file) : [])
            {
                details.Add(line.Split(' ', 2));
            }

            return details;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new SourceFault($"{file} cannot be read: {fault.Message}");
        }
    }

    public SourceFolder ApplyTo(SourceFolder folder) => _name is null ? folder
        : new(FolderName.Normalize(_name), _specialUse, _isSubscribed, folder.Messages) { IsUseDeclared = true };

    /// <param name="unique">The message's file name without flags.</param>
    public string[] KeywordsOf(string unique) => _keywords.GetValueOrDefault(unique, []);

    private void Add(string[] line)
    {
        switch (line)
        {
            case ["name", var name] when FolderName.IsValid(name):
                _name = name;
                break;
            case ["use", var use]:
                _specialUse = use;
                break;
            case ["subscribed", var answer]:
                _isSubscribed = answer != "no";
                break;
            case ["keywords", var text] when text.Split(' ') is [var unique, .. var keywords]:
                _keywords[unique] = [.. keywords.Where(UploadHeaders.IsKeyword)];
                break;
        }
    }
}
