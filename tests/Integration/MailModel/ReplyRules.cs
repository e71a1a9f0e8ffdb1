namespace MailCluster.Integration.MailModel;

/// <summary>Says which recipients the node must accept, and which it must refuse.</summary>
internal sealed class ReplyRules(ModelHost host, ModelResult result, ModelMessage message)
    : MessageRules(host, result, message)
{
    protected override void Apply()
    {
        Require(!Message.Replies.Any(reply => reply[0] == '4'), "No reply is a temporary error", null);
        ModelUser[] acting = [.. new[] { Message.User, Message.Organizer }.OfType<ModelUser>()];
        if (acting.Any(Message.FindsSuspended))
        {
            Require(Message.Accepted.Count == 0, "I13: a suspended user cannot send", null);
            return;
        }

        if (Message is { Organizer: not null, IsSecondRound: true } && acting.Any(user => user.Move != ModelMove.None))
        {
            Require(Message.Accepted.Count == 0, "A calendar is closed during a move", null);
            return;
        }

        Require(Message.Accepted.All(MayWriteTo), "I12: a restricted group accepts only a login of its writers", null);
        if (!IsProved(Message.Sender) || !IsProved(Message.From))
        {
            Require(Message.Accepted.All(to => TenantOf(to) is not null), "I12: only a proved name is relayed", null);
            if (Message.UsesJmap)
            {
                Require(Message.Accepted.Count == 0, "JMAP sends only under a proved name", null);
                return;
            }
        }

        foreach (string to in Message.Recipients.Where(IsValid))
        {
            Require(Message.Accepted.Contains(to), "Valid mail is accepted", to);
        }
    }

    private bool MayWriteTo(string address) =>
        TenantOf(address) is not { } tenant || address != tenant.Staff || tenant.StaffWriters == "anybody"
        || (Message.User?.Tenant == tenant && (tenant.StaffWriters == "tenant" || Message.User == tenant.Users[0]));

    private bool LeavesTenant(string address) => TenantOf(address) != Message.User!.Tenant
        || Routes.Expand(address).Any(way => way is { IsRelayed: true, Forwarders.IsEmpty: true }
            || TenantsOn(way).Any(other => other != TenantOf(address)));

    private bool IsValid(string to)
    {
        bool maySend = Message.Client switch
        {
            ModelClient.Host => true,
            ModelClient.Outsider => TenantOf(to) is not null,

            // The envelope sender is checked for each recipient. From is checked after DATA, for all that are left.
            _ => !IsProved(Message.Sender) ? !LeavesTenant(to)
                : IsProved(Message.From) || !Message.Recipients.Any(LeavesTenant),
        };
        bool IsSourceRoute(Destination way) => TenantOf(to) is not null
            && way.Address.AsSpan(0, way.Address.LastIndexOf('@')).ContainsAny("%!@");
        return maySend && MayWriteTo(to) && !Message.FindsSuspended(TenantOf(to))
            && (Message.SrsOwner is null || Message.Sender.Length == 0)
            && Routes.Expand(Message.SrsOwner ?? to)
                .Any(way => !IsCutOff(way) && !IsBlockedBy(way.Keeper) && !IsSourceRoute(way));
    }
}
