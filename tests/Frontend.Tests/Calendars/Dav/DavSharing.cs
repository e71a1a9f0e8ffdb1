using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

/// <summary>Gives rights on a <see cref="DavNode"/>, and reads homes and changes as a client does.</summary>
internal static class DavSharing
{
    extension(DavNode node)
    {
        /// <summary>Sets the rights on a calendar or address book, which is named by its owner's URL.</summary>
        public async Task GrantAsync(string url, string grantee, AccessRights rights)
        {
            var parts = url.Split('/');
            var part = new SharedPart(parts[2] == "calendars" ? ShareKind.Calendar : ShareKind.AddressBook, parts[4]);
            var owner = await node.Service<ISqlEngine>().ReadAsync(
                session => session.NumberAsync("SELECT id FROM account WHERE folded = $1", parts[3].Split('@')[0]),
                TestContext.Current.CancellationToken);
            Assert.Equal(
                GrantOutcome.Done,
                await node.Service<IShareStore>().ChangeAsync(
                    new MailboxId(owner!.Value), part, grantee, RightsChange.To(rights)));
        }

        /// <summary>Shares a collection, and returns its URL in the reader's home.</summary>
        public async Task<string> ShareAsync(string url, DavClient reader, AccessRights rights)
        {
            var isContacts = url.Contains("/addressbooks/", StringComparison.Ordinal);
            var before = await reader.SharesAsync(isContacts);
            await node.GrantAsync(url, reader.Address, rights);
            return Assert.Single((await reader.SharesAsync(isContacts)).Except(before));
        }

        private T Service<T>()
            where T : notnull => node.Running.Node.Services.GetRequiredService<T>();
    }

    extension(DavClient user)
    {
        public async Task<string[]> SharesAsync(bool isContacts = false) =>
        [
            .. (await user.FindAsync(isContacts ? $"/dav/addressbooks/{user.Address}/" : user.Home, "", "1"))
                .All("href").Select(static href => href.Value)
                .Where(static href => href.Contains("/shared~", StringComparison.Ordinal)),
        ];

        public Task<DavAnswer> SyncAsync(string path, string token = "", string more = "<prop><getetag/></prop>") =>
            user.ReportAsync(path, "sync-collection", $"<sync-token>{token}</sync-token>{more}");

        /// <summary>Returns the unfolded data of an item, or the outcome if there is none.</summary>
        public async Task<string> GetAsync(string path) => await user.SendAsync("GET", path) is var answer
            && answer.Status == 200 ? answer.Text.Replace("\r\n ", "", StringComparison.Ordinal) : answer.Outcome;

        public async Task<string> PrivilegesAsync(string path) =>
            (await user.FindAsync(path, "<current-user-privilege-set/>")).NamesIn("privilege");

        public async Task<string> TransferAsync(string method, string from, string to) =>
            (await user.SendAsync(method, from, "", $"Destination: {to}")).Outcome;
    }
}
