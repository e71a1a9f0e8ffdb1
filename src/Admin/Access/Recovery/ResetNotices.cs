using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>Tells the readers of a mailbox that its password was reset through the recovery address.</summary>
internal sealed class ResetNotices(
    AccountDirectory directory, SenderReports reports, Spool spool, IBodyStore bodies, TimeProvider time)
{
    /// <summary>An administrator's notice goes to the person's mailbox, if there is one. No script sees it.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task SendAsync(Invitee person, string recoveryAddress)
    {
        var reader = person.User;
        if (person.Administrator?.User is { } address)
        {
            reader = await directory.FindLoginAsync(address, CancellationToken.None);
        }

        if (reader is null)
        {
            return;
        }

        var language = reports.Mail.LanguageOf(reader);
        string[] text =
        [
            language.Paragraph(
                "The password of {name} was reset with a link that was sent to {address}.", person.Name,
                recoveryAddress),
            language.Paragraph("If you did not ask for this, change your password and tell your administrator."),
        ];
        var now = time.GetUtcNow();
        var body = bodies.NextId();
        var message = reports.Mail.Write(
            language, $"{AddressName.Postmaster}@{reader.DomainName}", reader.Address,
            language.Text("Your password was reset"), text, body, now);
        var origin = MailOrigin.Generated(OriginKind.Account, reader.Tenant, reader.Id);
        _ = await spool.AcceptAsync(reports.MailOf(message, body, new([reader.Id.Mailbox]), now, origin));
    }
}
