using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Mime;

namespace MailCluster.Messages;

/// <summary>Adds a message's subject to the trace, for each of its tenants that has turned that on.</summary>
internal sealed class SubjectRecorder(MailProfiles profiles, AccountDirectory directory, MailTrace trace)
{
    public ValueTask RecordAsync(AcceptedMessage message) =>
        trace.IsOn ? RecordForTenantsAsync(message) : ValueTask.CompletedTask;

    private static string SubjectOf(ReadOnlySpan<byte> head)
    {
        for (; HeaderSection.FieldLength(head) is > 0 and var length; head = head[length..])
        {
            if (Ascii.EqualsIgnoreCase(HeaderSection.NameOf(head), "Subject"u8))
            {
                return FieldPreview.Of(head[(head.IndexOf((byte)':') + 1)..length]);
            }
        }

        return "";
    }

    private async ValueTask RecordForTenantsAsync(AcceptedMessage message)
    {
        try
        {
            var concerned = await TenantsOfAsync(message);
            if (await profiles.FilterAsync(concerned, static one => one.RecordsSubjects) is { Count: > 0 } tenants
                && SubjectOf(message.Head.Span) is { Length: > 0 } subject)
            {
                foreach (var tenant in tenants)
                {
                    trace.Add(SubjectEntry.Of(message.Body, tenant, subject));
                }
            }
        }
        catch (StoreUnavailableException)
        {
            // The message is committed, so its reply must not fail. The trace then has no subject for it.
        }
    }

    /// <summary>The envelope sender does not count, because anybody can forge it.</summary>
    private async ValueTask<List<TenantId>> TenantsOfAsync(AcceptedMessage message)
    {
        List<TenantId> tenants = message.Envelope.User is { } user ? [user.Tenant] : [];
        var ofJunk = message.ExtraRows.Select(static row => row.Remote?.ForwardedBy ?? row.Envelope.Recipient)
            .Select(static address => address[(address.LastIndexOf('@') + 1)..]);
        foreach (var domain in message.Envelope.Recipients.Select(static to => to.Path.Domain).OfType<string>()
            .Union(ofJunk))
        {
            if (await directory.FindTenantAsync(domain, CancellationToken.None) is { } tenant)
            {
                tenants.Add(tenant);
            }
        }

        return tenants;
    }
}
