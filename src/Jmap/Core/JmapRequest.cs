using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Core;

/// <summary>One HTTP request of a user who has logged in. Its caches last only as long as the request.</summary>
internal sealed class JmapRequest(
    HttpContext http, SaslIdentity user, AccessDependencies services, EmailIndexer indexer)
{
    /// <summary>
    /// Result references and body values can make a response far larger than its request, so it is limited (I8).
    /// </summary>
    private const long ResponseBytesMax = 96 << 20;

    private JmapAccount[]? _accounts;
    private long _reserved;

    public HttpContext Http => http;

    public SaslIdentity User => user;

    public CancellationToken Aborted => http.RequestAborted;

    public MailboxAccess Access => field ??= new(services, user);

    public EmailIndexer Indexer => indexer;

    /// <summary>The cache of <see cref="Mailboxes.OpenAccounts"/>.</summary>
    public Dictionary<MailboxId, MailAccount?> Opened { get; } = [];

    /// <summary>The user's own mailbox.</summary>
    public JmapAccount Primary { get; } =
        new(user.Mailbox, user.Address, IsPersonal: true, AccessRights.Owner, AccessRights.Owner, user.SwitchedOff);

    /// <summary>Whether others share anything with the user, if a call has read that. False saves a query.</summary>
    public bool? HasShares { get; set; }

    public string[] Using { get; set; } = [];

    public Dictionary<string, string> CreatedIds { get; } = [];

    /// <summary>The sizes of the <see cref="Blobs.DestroyedDrafts"/> whose parts the calls have named.</summary>
    public Dictionary<(MailboxId Account, BodyId Body), long> UsedDrafts => field ??= [];

    /// <summary>
    /// A call adds the Emails that it is asked to compose or import, and subtracts those that it has stored. While the
    /// count is above 0, later calls keep the drafts that they are asked to destroy, because one may be the only copy.
    /// </summary>
    public int UnsavedEmails { get; set; }

    /// <summary>The bytes that the calls of Blob/copy have stored.</summary>
    public long CopiedOctets { get; set; }

    /// <summary>The bytes that the response may still take.</summary>
    public long Room => ResponseBytesMax - _reserved;

    /// <summary>Replaces "#" and a creation id (RFC 8620 §5.3). An unknown one stays, and matches no object.</summary>
    public string Resolve(string id) => id is ['#', .. var name] ? CreatedIds.GetValueOrDefault(name, id) : id;

    /// <summary>If this fails, the call must end with <see cref="JmapError.ResponseTooLarge"/>.</summary>
    public bool TryReserve(long bytes)
    {
        if (bytes > Room)
        {
            return false;
        }

        _reserved += bytes;
        return true;
    }

    /// <summary>Returns null both for an account that does not exist and for one that the user may not use.</summary>
    public async ValueTask<JmapAccount?> FindAccountAsync(string? id)
    {
        if (id == Primary.Id)
        {
            return Primary;
        }

        var accounts = await ListAccountsAsync();
        return Array.Find(accounts, account => account.Id == id);
    }

    /// <summary>Returns the user's own account, followed by those that others share with the user.</summary>
    public async ValueTask<JmapAccount[]> ListAccountsAsync() => _accounts ??= await ReadAccountsAsync();

    private async ValueTask<JmapAccount[]> ReadAccountsAsync()
    {
        if (HasShares == false)
        {
            return [Primary];
        }

        var received = await services.Shares.ListReceivedAsync(user.Account, null, ShareKind.Mailbox, ShareKind.Folder);
        var shared = received
            .Where(static share => share.Allows(UserSwitches.Jmap))
            .GroupBy(static share => share.Owner, (_, shares) => AccountOf([.. shares]))
            .Where(static account => account.AnyRights.Has(AccessRights.Lookup))
            .OrderBy(static account => account.Mailbox.Value);
        return [Primary, .. shared];
    }

    /// <summary>Combines the shares of one owner into an account.</summary>
    private JmapAccount AccountOf(ReceivedShare[] shares)
    {
        var first = shares[0];
        var wholeMailbox = Array.Find(shares, static share => share.Part.Kind == ShareKind.Mailbox);
        return new(
            first.Owner,
            first.OwnerAddress,
            IsPersonal: false,
            Rights: wholeMailbox?.Rights ?? AccessRights.None,
            AnyRights: shares.Aggregate(AccessRights.None, static (rights, share) => rights | share.Rights),
            SwitchedOff: user.SwitchedOff | first.OwnerState.SwitchedOff);
    }
}

/// <summary>One method call.</summary>
/// <param name="Account">The primary account, for a method without "accountId".</param>
internal sealed record JmapCall(JmapRequest Request, JmapAccount Account, JsonFields Arguments)
{
    /// <summary>The argument "ids" is the result of an earlier call, so the client could not count it.</summary>
    public bool HasReferencedIds { get; init; }

    /// <summary>This is the <see cref="ImplicitCall"/> of another call.</summary>
    public bool IsImplicit { get; init; }

    /// <summary>A call that runs after this one has succeeded, and answers under its id (RFC 8620 §3.2).</summary>
    public (string Name, JsonObject Arguments)? ImplicitCall { get; set; }

    /// <summary>The response that replaces a later error of this call.</summary>
    public JsonObject? Fallback { get; set; }

    /// <summary>The <see cref="Fallback"/> of the implicit call, whose error would look like this call's.</summary>
    public JsonObject? ImplicitFallback { get; set; }

    /// <summary>Set it before the first write. A later exception is then reported as serverPartialFail.</summary>
    public bool MayHaveWritten { get; set; }
}
