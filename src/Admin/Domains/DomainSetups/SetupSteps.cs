using MailCluster.Remote.Signing;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DomainSetups;

/// <summary>The values of <see cref="SetupStepView.State"/>.</summary>
internal static class StepState
{
    public const string Open = "open";
    public const string Done = "done";
    public const string Skipped = "skipped";
    public const string Forms = "open, done or skipped";
}

/// <summary>Derives the state of each step of a domain's setup, for its page and for the host's list.</summary>
internal static class SetupSteps
{
    public const string Proof = "proof";
    public const string Users = "users";
    public const string OldMail = "old-mail";
    public const string Sending = "sending";
    public const string Mx = "mx";
    public const string FirstMessage = "first-message";
    public const string Finished = "finished";
    public const string Forms = "proof, users, old-mail, sending, mx or first-message";

    public static readonly string[] All = [Proof, Users, OldMail, Sending, Mx, FirstMessage];

    public static SetupStepView[] OfPendingDomain =>
        [.. All.Select(static step => new SetupStepView(step, StepState.Open))];

    public static SetupStepView[] Of(DomainSetup setup)
    {
        var isMxDone = IsMxDone(setup);
        var expectsNoMail = IsRemote(setup);
        var isOldMailSkipped = setup.Facts.HasFlag(SetupFacts.OldMailSkipped) || isMxDone || !setup.IsInSetup;
        return
        [
            Step(Proof, isDone: true),
            Step(Users, HasRecipients(setup), expectsNoMail),
            Step(OldMail, setup.Facts.HasFlag(SetupFacts.OldMailCopied), isOldMailSkipped || expectsNoMail),
            Step(Sending, setup.Facts.HasFlag(SetupFacts.SendingPublished)),
            Step(Mx, isMxDone, expectsNoMail),
            Step(FirstMessage, HasArrived(setup) && isMxDone, !setup.IsInSetup || expectsNoMail),
        ];
    }

    /// <summary>Returns the first open step, or <see cref="Finished"/>.</summary>
    public static string NextOf(DomainSetup setup)
    {
        if (!setup.IsInSetup || IsRemote(setup) || ReceivesMail(setup))
        {
            return Finished;
        }

        return Of(setup).First(static step => step.State == StepState.Open).Name;
    }

    /// <summary>
    /// Whether the setup ends for good. A message alone is not enough: it may be for the postmaster, or the old
    /// provider may have forwarded it.
    /// </summary>
    public static bool ReceivesMail(DomainSetup setup) => HasArrived(setup) && IsMxDone(setup) && HasRecipients(setup);

    public static bool HasArrived(DomainSetup setup) => setup.Facts.HasFlag(SetupFacts.MessageArrived);

    /// <summary>Returns whether SPF, DKIM and DMARC are published, or null if a failed lookup leaves it open.</summary>
    /// <param name="required">The purpose and state of each record that is not optional.</param>
    public static bool? IsSendingPublished(IEnumerable<(string? Purpose, RecordState State)> required)
    {
        var records = required.Where(static record => record.Purpose != "MX").ToList();
        var hasKey = records.Exists(static record => record.Purpose == "DKIM");
        if (!hasKey || records.Exists(static record => record.State is RecordState.Missing or RecordState.Different))
        {
            return false;
        }

        return records.Exists(static record => record.State == RecordState.Unknown) ? null : true;
    }

    private static bool HasRecipients(DomainSetup setup) => setup.Users > 0 || setup.HasAliases || setup.IsRelayed;

    private static bool IsRemote(DomainSetup setup) => setup.Routing == DomainRouting.Remote;

    /// <summary>DNS does not show where a server in front delivers, so only a message proves that.</summary>
    private static bool IsMxDone(DomainSetup setup)
    {
        var routing = RoutingRules.ActsAs(setup.Routing, setup.TenantLock);
        if (routing == DomainRouting.Remote)
        {
            return false;
        }

        var mayHaveServerInFront = routing != DomainRouting.Auto || setup.IsRelayed;
        return setup.IsMxRight || (mayHaveServerInFront && HasArrived(setup));
    }

    private static SetupStepView Step(string name, bool isDone, bool isSkipped = false) => (isDone, isSkipped) switch
    {
        (true, _) => new(name, StepState.Done),
        (_, true) => new(name, StepState.Skipped),
        _ => new(name, StepState.Open),
    };
}
