using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;

namespace MailCluster.Shared.Sharing;

/// <summary>The senders that a group's address accepts. The numbers are stored.</summary>
internal enum GroupWriters
{
    Anybody = 0,
    Tenant = 1,
    Members = 2,
}

/// <summary>
/// The user who has written a message, as a login has proved it. The default value stands for everybody else. It is
/// never taken from the envelope or a header (invariant I12).
/// </summary>
/// <param name="User">0 if only the tenant is known.</param>
internal readonly record struct ProvedSender(TenantId Tenant, AccountId User)
{
    public static ProvedSender Nobody => default;

    public static ProvedSender Of(SaslIdentity? login) => login is null ? Nobody : new(login.Tenant, login.Account);

    /// <summary>Mail that this server has written proves nobody, because anybody can cause it.</summary>
    public static ProvedSender Of(MailOrigin? origin) =>
        origin is { Kind: OriginKind.User } ? new(origin.Tenant, origin.User) : Nobody;
}
