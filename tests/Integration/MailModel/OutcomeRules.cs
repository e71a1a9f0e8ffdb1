namespace MailCluster.Integration.MailModel;

/// <summary>Requires each copy and each bounce that an accepted message must cause.</summary>
internal sealed class OutcomeRules(ModelHost host, ModelResult result, ModelMessage message)
    : MessageRules(host, result, message)
{
    private const string Loop = "forwarding loop";

    protected override void Apply()
    {
        foreach (string to in Accepted)
        {
            CheckTrace(to);
            foreach (Destination way in Routes.Expand(to).Where(way => !IsCutOff(way)))
            {
                if (!IsJunkAt(way))
                {
                    CheckWanted(to, way);
                }
                else if (IsReleased(way.Keeper?.Address ?? way.Address))
                {
                    CheckWanted(to, way.Keeper is { } user ? new(user.Address, [], user) : way);
                }
                else if (Message.Organizer is null)
                {
                    Require(IsKept(way) || Discards(way.Keeper, to), "I14: junk is kept", way);
                }
            }
        }
    }

    private static bool Discards(ModelUser? user, string recipient) =>
        user is { Script: ModelScript.DiscardAliasMail } && recipient.StartsWith("info@", StringComparison.Ordinal);

    private void CheckTrace(string to)
    {
        TraceEntry[] trace = [.. Result.Trace.Where(entry => entry.Message == Message.Id)];
        bool IsTraced(string address) => trace.Any(entry =>
            entry.Event is "delivered" or "sent" or "returned" or "removed" or "waiting"
            && (entry.Mailbox == address || entry.Recipient == address
                || entry.Reason?.Contains(address, StringComparison.Ordinal) == true));
        Require(
            Message.SrsOwner is not null
                || Routes.Expand(to).Select(way => way.Address).Append(to).Append(ModelRoutes.Plain(to)).Any(IsTraced),
            "I14: the trace shows an outcome for each recipient", $"{to}: {string.Join('\n', trace.AsEnumerable())}");
    }

    private void CheckWanted(string to, Destination way)
    {
        if (way.Mailbox is not { } user)
        {
            if (!CopiesAt(way.Address).Any(mail => mail.Sender is not null))
            {
                Require(MayFail(way), "I14: a remote copy is sent", way);
                CheckFailure(to, way, way.Address == Host.UnknownAddress ? ["User unknown", Loop] : [Loop]);
            }

            return;
        }

        Require(!user.Tenant.HasArchive || CopiesAt(user.Tenant.Archive).Any(), "I14: the tenant's copy is sent", way);
        bool isStored = CopiesAt(user.Address).Any(mail => mail.IsInInbox);
        if (user.Script == ModelScript.Reject && Message.Sender.Length > 0)
        {
            CheckFailure(to, way, user.Text);
        }
        else if (user.Script is not (ModelScript.Redirect or ModelScript.Reject) && !Discards(user, to))
        {
            Require(isStored, "I14: wanted mail reaches the inbox", way);
            Require(
                Message.Organizer is null || way.IsRedirected || to != user.Address || Result.Calendars.Exists(
                    found => found.Key == to && found.Value.Contains(Message.Token, StringComparison.Ordinal)),
                "An invitation reaches the attendee's calendar", way);
        }

        if (user.Script is ModelScript.Redirect or ModelScript.RedirectCopy && !way.Via.Contains(user))
        {
            Destination[] next = [.. Routes.Redirect(way, user.ScriptAddress)];
            Destination[] open = [.. next.Where(target => !IsCutOff(target) && !MayRefuse(target.Keeper, user))];
            if (!isStored || !MayKeepRedirect(way, next))
            {
                Require(
                    isStored || open.Length > 0 || next.Any(target => CopiesAt(target.Address).Any()),
                    "I14: mail that cannot be redirected is kept", way);
                Array.ForEach(open, target => CheckWanted(user.ScriptAddress, target));
            }
        }
    }

    private bool MayRefuse(ModelUser? target, ModelUser redirecting) => target?.Blocks is { } blocked
        && new[] { redirecting.Address, Message.Sender, Message.From }.Select(ModelRoutes.WithoutTag).Contains(blocked);

    /// <summary>A redirect is skipped if it may loop, or would take an unproved name into another tenant.</summary>
    private bool MayKeepRedirect(Destination from, Destination[] targets) => Message.ForgesDeliveredTo
        || targets.Any(way => way.Via.Contains(way.Mailbox!) || way.Via.Distinct().Count() < way.Via.Count)
        || (Message.User is not null && !(IsProved(Message.Sender) && IsProved(Message.From))
            && targets.SelectMany(TenantsOn).Any(other => other != from.Mailbox!.Tenant));

    private void CheckFailure(string to, Destination way, params string[] reasons)
    {
        if (Seen.Any(mail => mail.IsBounce && reasons.Any(mail.Mentions)))
        {
            return;
        }

        if (MayGetNoBounce())
        {
            // RFC 5321 §6.1: only the client's own mail with the null sender is dropped.
            Require(
                IsKept(way) || Discards(way.Keeper, to) || (way.Keeper is null && Accepted.Contains(way.Address)),
                "I13: mail that can be neither delivered nor bounced is kept", way);
            return;
        }

        // The sender's own settings can discard or reject the bounce, or forward it to an address that refuses it.
        Require(
            Routes.Reach(Message.Sender).All(back => IsCutOff(back) || Discards(back.Keeper, Message.Sender)
                || back.Mailbox is { Script: ModelScript.Reject or ModelScript.Redirect }
                || (back.Keeper is not { KeepsCopy: false } && back.Address == Host.UnknownAddress)),
            "I14: a failed copy is bounced", way);
    }

    private bool IsKept(Destination way)
    {
        string address = way.Keeper?.Address ?? way.Address;
        return (way.Keeper is not null && CopiesAt(address).Any())
            || Result.Quarantined.Exists(
                entry => entry.Message == Message.Id && ModelRoutes.Plain(entry.Recipient) == address)
            || Result.Queued.Exists(
                entry => entry.IsJunk && entry.Message == Message.Id && ModelRoutes.Plain(entry.Recipient) == address);
    }
}
