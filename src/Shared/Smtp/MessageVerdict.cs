using System.Diagnostics;

namespace MailCluster.Shared.Smtp;

/// <summary>Accepts or rejects a message once it has been received completely, by DATA or by BDAT LAST.</summary>
internal static class MessageVerdict
{
    /// <summary>
    /// Returns the rejection for a message, or null. Permanent errors take precedence over temporary server errors,
    /// because a retry would not fix them.
    /// </summary>
    public static SmtpEffect.Reply? Fault(SmtpSessionOptions options, in BodySummary summary)
    {
        if (summary.Octets > options.MaxMessageSize)
        {
            return SmtpReplies.MessageTooBig;
        }

        if (summary.HeaderOctets > options.MaxHeaderSize)
        {
            return SmtpReplies.HeaderTooBig;
        }

        if (summary.ReceivedFields > options.MaxHopCount
            || (options.MaxLocalHopCount > 0 && summary.LocalReceivedFields > options.MaxLocalHopCount))
        {
            return SmtpReplies.TooManyHops;
        }

        return Fault(summary.Fault);
    }

    /// <summary>Returns the reply for a storage failure, or null if the body was stored.</summary>
    public static SmtpEffect.Reply? Fault(BodyFault fault) => fault switch
    {
        BodyFault.None => null,
        BodyFault.OutOfResources => SmtpReplies.OutOfResources,
        _ => SmtpReplies.StoreUnavailable,
    };

    public static void Judge(SmtpContext context, in BodySummary summary)
    {
        if (Fault(context.Options, summary) is { } refusal)
        {
            context.ResetTransaction();
            context.Refuse(refusal);
            return;
        }

        context.AskAccept(Accepted);
    }

    private static void Accepted(SmtpContext context, SmtpAnswer answer)
    {
        var accepted = answer as SmtpAnswer.Accepted ?? throw new UnreachableException();
        if (accepted.Verdict == AcceptVerdict.Committed)
        {
            context.CompleteTransaction();
            context.Reply(new SmtpReply(250, "2.0.0", "OK queued as " + accepted.QueueId));
            context.EndIfDeferred();
            return;
        }

        context.AcceptFailed();
        if (accepted.Refusal is { } refusal)
        {
            // A filter's rejection concerns the message, so it never counts as a protocol error, whatever its code.
            context.RefuseUncounted(new SmtpEffect.Reply(refusal));
            context.EndIfDeferred();
            return;
        }

        context.Refuse(accepted.Verdict == AcceptVerdict.OutOfResources
            ? SmtpReplies.OutOfResources
            : SmtpReplies.StoreUnavailable);
        context.EndIfDeferred();
    }
}
