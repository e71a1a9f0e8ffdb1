using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;

namespace MailCluster.Actors.Limits;

/// <summary>The messages of a <see cref="SourceActor"/>.</summary>
internal static class SourceProtocol
{
    /// <summary>
    /// Requests a connection permit; repeating it has no effect. The reply is an <see cref="Admission"/>.
    /// </summary>
    /// <param name="Version">See <see cref="HeldPermits"/>.</param>
    public sealed record Admit(string Binding, long Connection, int Limit, long Version) : IRefusable, ILimitRequest
    {
        public bool HasFallback { get; init; }

        public bool MayCountLocally { get; init; }

        /// <summary>
        /// Replies with a value instead of a failure, so that clients cannot cause costly exceptions.
        /// </summary>
        public void Refuse(AskFailure why, IActorRef sender) => sender.Answer(Admission.Unreachable);
    }

    /// <summary>Releases a permit after a disconnect or a failed request. It has no effect if none is held.</summary>
    /// <param name="Version">See <see cref="HeldPermits"/>.</param>
    public sealed record GiveBack(long Connection, long Version);

    /// <summary>Counts a message against a rate limit. The reply is a <see cref="RateVerdict"/>.</summary>
    public sealed record Take(string Binding, int PerMinute) : IRefusable, IResetByMove, ILimitRequest
    {
        public bool HasFallback { get; init; }

        public bool MayCountLocally { get; init; }

        /// <inheritdoc cref="Admit.Refuse"/>
        public void Refuse(AskFailure why, IActorRef sender) => sender.Answer(RateVerdict.Unreachable);
    }

    /// <summary>A node has reported its permits or has died, or the shard has stopped waiting for reports.</summary>
    public sealed record CheckReports
    {
        public static readonly CheckReports Instance = new();
    }

    /// <summary>Delays the client's next connection by the tarpit interval (OXSMTP-EV-19).</summary>
    public sealed record OweTarpit;

    /// <summary>Checks a login attempt against earlier failures. The reply is a <see cref="LogonVerdict"/>.</summary>
    /// <param name="From">The client address if the source is a login name; null if it is the address itself.</param>
    public sealed record JudgeLogon(SourceKey? From) : IRefusable, IOptionalRequest, ILocallyCounted
    {
        public bool MayCountLocally => true;

        /// <summary>
        /// Allows the attempt: an unavailable count must not lock users out. MaxLogonFailures still limits each
        /// connection.
        /// </summary>
        public void Refuse(AskFailure why, IActorRef sender) => sender.Answer(LogonVerdict.Free);
    }

    /// <summary>Records a failed login.</summary>
    /// <param name="From">As for <see cref="JudgeLogon"/>.</param>
    public sealed record LogonFailed(SourceKey? From);

    /// <summary>Records a successful login of a name from this client address.</summary>
    public sealed record LogonSucceeded(SourceKey From);
}
