using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>Looks at an old server for <see cref="OldMailOperations"/>. The importer implements it.</summary>
internal interface IOldMailProbe
{
    /// <summary>Returns why the text names no server that may be used, as far as is known without DNS.</summary>
    Refusal? CheckServer(string server);

    /// <summary>Logs in and lists the folders. The result has no figures of the mailbox here.</summary>
    Task<Outcome<OldMailPreview>> TestAsync(AccountRecord user, OldMailLogin login, CancellationToken cancel);
}
