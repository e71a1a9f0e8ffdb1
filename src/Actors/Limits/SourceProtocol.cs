using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;

namespace MailCluster.Actors.Limits;

/// <summary>Messages of the SourcesActor.</summary>
internal static class SourceProtocol
{
    /// <param name="Home">The key that the command applies to: a client address, user, login name or listener.</param>
    public abstract record Command(HomeKey Home);

    /// <summary>
    /// Requests a connection permit; repeating it has no effect. The reply is an <see cref="Admission"/>.
    /// </summary>
    public sealed record Admit(HomeKey Home, string Binding, Permit Permit, int Limit) : Command(Home), IRefusable
    {
        /// <summary>
        /// Replies with a value instead of a failure, so that clients cannot cause costly exceptions.
        /// </summary>
        public void Refuse(AskFailure why, IActorRef sender) => sender.Answer(Admission.Unreachable);
    }

    /// <summary>
    /// Releases a connection permit after a disconnect or a failed request. Has no effect if it is not held.
    /// </summary>
    /// <param name="IsOfAsk">
    /// True when undoing a failed request: a connection permit taken since then without a grant is kept.
    /// </param>
    public sealed record GiveBack(HomeKey Home, Permit Permit, bool IsOfAsk) : Command(Home);

    /// <summary>Counts a message against a rate limit. The reply is a <see cref="RateVerdict"/>.</summary>
    public sealed record Take(HomeKey Home, string Binding, int PerMinute) : Command(Home), IRefusable
    {
        /// <inheritdoc cref="Admit.Refuse"/>
        public void Refuse(AskFailure why, IActorRef sender) => sender.Answer(RateVerdict.Unreachable);
    }

    /// <summary>
    /// Resumes a source's waiting admissions: its shard has stopped gathering reports of connection permits, or has
    /// moved away.
    /// </summary>
    public sealed record Settled(HomeKey Home) : Command(Home);

    /// <summary>Delays the client's next connection by the tarpit interval (OXSMTP-EV-19).</summary>
    public sealed record OweTarpit(HomeKey Home) : Command(Home);

    /// <summary>Checks a login attempt against earlier failures. The reply is a <see cref="LogonVerdict"/>.</summary>
    /// <param name="From">The client address if the key is a login name; null if the key is the address itself.</param>
    public sealed record JudgeLogon(HomeKey Home, SourceKey? From) : Command(Home), IRefusable
    {
        /// <summary>
        /// Allows the attempt: an unavailable count must not lock users out. MaxLogonFailures still limits each
        /// connection.
        /// </summary>
        public void Refuse(AskFailure why, IActorRef sender) => sender.Answer(LogonVerdict.Free);
    }

    /// <inheritdoc cref="JudgeLogon"/>
    public sealed record LogonFailed(HomeKey Home, SourceKey? From) : Command(Home);

    /// <summary>Records a successful login of a name from this client address.</summary>
    public sealed record LogonSucceeded(HomeKey Home, SourceKey From) : Command(Home);
}
