namespace MailCluster.Admin.Operations;

/// <summary>
/// The kinds of work that <see cref="Caller.Require"/> grants by role. <see cref="CallerDirectory"/> decides which
/// objects the caller can reach.
/// </summary>
internal enum Permission
{
    /// <summary>Reads the settings and usage of a mailbox, but not its mail. Every role has it.</summary>
    ReadMailbox,

    /// <summary>Changes what a mailbox's owner may change, such as forwarding. The help desk lacks it.</summary>
    ChangeMailbox,

    /// <summary>Sets a password or revokes a credential. Every role has it.</summary>
    ResetPassword,

    /// <summary>Reads a tenant's domains, users, usage and trace.</summary>
    ReadTenant,

    /// <summary>Changes a tenant's domains, users and aliases, but never its limits.</summary>
    ChangeTenant,

    /// <summary>Lists administrators and tokens.</summary>
    ReadAccess,

    /// <summary>Reads what concerns all tenants, such as the queue. The host's help desk has it too.</summary>
    ReadHost,

    ChangeHost,

    /// <summary>
    /// Lets a user open all mailboxes of the tenant, or replaces the credentials of such a user.
    /// </summary>
    GrantMasterLogin,
}
