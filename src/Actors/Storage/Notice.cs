namespace MailCluster.Actors.Storage;

/// <summary>The kind of object that has changed. The numbers are sent between nodes.</summary>
internal enum NoticeKind
{
    /// <summary>The object is unknown, for example because notices were lost.</summary>
    All = 0,

    /// <summary>A user, or whatever has an address: a user, an alias or nothing.</summary>
    Account = 1,
    Domain = 2,
    Tenant = 3,
    Plan = 4,
    Host = 5,
}

/// <summary>
/// Says whom a change concerns besides its object, whose own profile is dropped. The numbers are sent between
/// nodes.
/// </summary>
[Flags]
internal enum Topics
{
    None = 0,

    /// <summary>Addresses, logins or rights. All accounts of the object are read again, and sessions checked.</summary>
    Directory = 1,

    /// <summary>Quotas and retention, which all accounts of the object inherit.</summary>
    Limits = 2,

    /// <summary>A directory value that nobody inherits and no right depends on, such as a password.</summary>
    Private = 4,

    /// <summary>A setting of mail that no account's profile inherits, such as an archive or a sending limit.</summary>
    Mail = 8,

    /// <summary>A tenant's groups. Alone, this topic leaves the tenant's own profile valid.</summary>
    Groups = 16,
    Scripts = 32,
    Push = 64,

    /// <summary>A setting that a job waits for, such as a webhook.</summary>
    Jobs = 128,
}

/// <summary>Tells all nodes that an object has changed (decision 96). It has the id, the name or both.</summary>
/// <param name="Id">0 if it is not known.</param>
/// <param name="Name">
/// An address, a domain or a plan, or empty. For a tenant's groups, it is any domain of that tenant.
/// </param>
internal readonly record struct Notice(NoticeKind Kind, long Id, string Name, Topics Topics)
{
    public static readonly Notice Everything = new(NoticeKind.All, 0, "", Topics.Directory | Topics.Limits);

    /// <summary>The domain in <see cref="Name"/>, or empty.</summary>
    public string Domain => Kind == NoticeKind.Plan ? "" : Name[(Name.LastIndexOf('@') + 1)..];

    public bool ConcernsJobs => Has(Topics.Jobs) || (Has(Topics.Directory) && Domain.Length == 0);

    /// <summary>True if the logins of the object's users may have ended.</summary>
    public bool ConcernsLogins => Has(Topics.Directory) || (Kind == NoticeKind.Account && Has(Topics.Private));

    /// <summary>True if any user of the tenant may have lost access to another user's mailbox.</summary>
    public bool ConcernsRights => Has(Topics.Directory | Topics.Groups);

    /// <summary>Returns whether the notice has any of these topics.</summary>
    public bool Has(Topics topics) => (Topics & topics) != 0;
}
