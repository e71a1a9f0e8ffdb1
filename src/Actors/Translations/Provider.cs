using MailCluster.Shared.Translations;

namespace MailCluster.Actors.Translations;

/// <summary>The name and the links of the company that runs the host.</summary>
internal sealed record Provider(
    string Name = Provider.DefaultName, string? WebmailUrl = null, string? SupportUrl = null, string? LegalUrl = null,
    string? PrivacyUrl = null)
{
    public const string DefaultName = "MailCluster";

    /// <summary>Null if the host has not set a name.</summary>
    public string? OwnName => Name == DefaultName ? null : Name;

    /// <summary>Returns the links that are set.</summary>
    public IEnumerable<(string Title, string Url)> Links(Language language) => new (string Title, string? Url)[]
    {
        (language.Text("Webmail"), WebmailUrl), (language.Text("Support"), SupportUrl),
        (language.Text("Legal notice"), LegalUrl), (language.Text("Privacy"), PrivacyUrl),
    }.Where(static link => link.Url is not null).Select(static link => (link.Title, link.Url!));
}
