using System.Diagnostics;
using System.Formats.Tar;
using System.Globalization;
using Xunit;

namespace MailCluster.Integration.MailModel;

/// <summary>Sets up one generated host through the admin API, plays its traffic, and collects the result.</summary>
internal sealed class ModelRun(ModelNode node, ModelHost host, Random random)
{
    private const int FirstRoundMessages = 8;
    private const int SecondRoundMessages = 3;
    private static readonly TimeSpan QueueTimeout = TimeSpan.FromSeconds(120);

    private readonly List<ModelMessage> _messages = [];

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async Task<ModelResult> PlayAsync()
    {
        // Without a start, each search would read the trace of all earlier runs.
        string search = $"trace?since={TimeProvider.System.GetUtcNow().AddSeconds(-1):s}Z";
        await SetUpAsync();
        for (int i = 0; i < FirstRoundMessages; i++)
        {
            await SendAsync(ModelMessage.Generate(host, _messages.Count, isSecondRound: false, random));
        }

        await WaitForQueueAsync();
        await SuspendAsync();
        for (int i = 0; i < SecondRoundMessages; i++)
        {
            await SendAsync(ModelMessage.Generate(host, _messages.Count, isSecondRound: true, random));
        }

        await SendToSrsAddressAsync();
        List<QueueEntry> queued = await WaitForQueueAsync();
        List<SeenMail> sent = Sent(), stored = [];
        List<TraceEntry> trace = await node.ListAsync<TraceEntry>($"{search}&address={host.FarDomain}");
        foreach (ModelTenant tenant in host.Tenants)
        {
            stored.AddRange(await ReadMailboxesAsync(tenant));
            trace.AddRange(await node.ListAsync<TraceEntry>($"{search}&tenant={tenant.Domain}"));
            if (tenant.WildcardTarget is null)
            {
                // The domain is not hosted, so mail for it is remote mail.
                trace.AddRange(await node.ListAsync<TraceEntry>($"{search}&address={tenant.WildcardDomain}"));
            }
        }

        // A short queue keeps the polls of the other runs cheap.
        foreach (QueueEntry entry in queued.Where(entry => entry.IsWaiting))
        {
            await node.CallAsync(HttpMethod.Post, $"queue/{entry.Id}/remove");
        }

        List<SeenMail> archived = [.. sent.Concat(stored).Where(IsArchived)];
        sent.RemoveAll(IsArchived);
        stored.RemoveAll(IsArchived);
        List<SeenMail> inSentFolders = stored.FindAll(mail => mail.IsInSentFolder);
        stored.RemoveAll(mail => mail.IsInSentFolder);
        return new(_messages, sent, stored, queued, trace) { Archived = archived, InSentFolders = inSentFolders };
    }

    private static string ScriptOf(ModelUser user) =>
        """require ["copy", "editheader", "enotify", "envelope", "fileinto", "reject", "vacation"];"""
        + user.Script switch
        {
            ModelScript.Redirect => $"redirect \"{user.ScriptAddress}\";",
            ModelScript.RedirectCopy => $"redirect :copy \"{user.ScriptAddress}\";",
            ModelScript.Vacation => $"vacation :from \"{user.ScriptAddress}\" \"{user.Text}\";",
            // A reason that is not ASCII cannot be given in the SMTP session, so it causes a bounce.
            ModelScript.Reject => $"reject \"{user.Text} ü\";",
            ModelScript.Notify => $"notify \"mailto:{user.FarAddress}\";",
            ModelScript.DiscardAliasMail => "if envelope :localpart \"to\" \"info\" { discard; }",
            _ => string.Concat(Enumerable.Range(0, 9).Select(n => $"addheader \"X-{n}\" \"1\"; fileinto \"F{n}\";")),
        };

    private bool IsArchived(SeenMail mail) => host.Tenants.Any(tenant => tenant.Vault == mail.Recipient);

    private Task<HttpContent> PutAsync(string path, object? body = null) => node.CallAsync(HttpMethod.Put, path, body);

    private async Task SetUpAsync()
    {
        foreach (ModelTenant tenant in host.Tenants)
        {
            await node.AddDomainAsync(tenant.Domain, tenant.Domain);
            foreach (ModelUser user in tenant.Users)
            {
                await PutAsync($"users/{user.Address}", new { password = ModelNode.Password });
            }
        }

        foreach (ModelTenant tenant in host.Tenants)
        {
            await SetUpAsync(tenant);
        }

        foreach (ModelUser user in host.Users)
        {
            await SetUpAsync(user);
        }

        foreach (ModelTenant tenant in host.Tenants.Where(tenant => tenant.Membership != ModelMembership.NotShared))
        {
            await ShareAsync(tenant);
        }
    }

    private async Task ShareAsync(ModelTenant tenant)
    {
        (string path, string member) = ($"shared-mailboxes/{tenant.Users[1].Address}", tenant.Users[0].Address);
        await node.CallAsync(HttpMethod.Post, $"{path}/convert");
        await node.CallAsync(
            HttpMethod.Patch, path, new { copySent = tenant.Membership != ModelMembership.Sends });
        if (tenant.Membership == ModelMembership.GroupSendsWithCopy)
        {
            await node.CallAsync(
                HttpMethod.Post, $"tenants/{tenant.Domain}/groups", new { name = "team", members = new[] { member } });
            member = "$team";
        }

        await PutAsync(
            $"{path}/members/{member}", new { write = true, send = tenant.Membership >= ModelMembership.Sends });
    }

    private async Task SetUpAsync(ModelTenant tenant)
    {
        if (tenant.HasRelayHost)
        {
            await PutAsync($"domains/{tenant.Domain}/relay", new { hosts = (string[])[node.RelayHost] });
        }

        await node.CallAsync(
            HttpMethod.Post, $"tenants/{tenant.Domain}/groups",
            new
            {
                name = "staff", address = tenant.Staff, writers = tenant.StaffWriters,
                members = tenant.Aliases["staff"],
            });

        // Only an import accepts an alias that names itself, as Postfix's tables do to keep a copy.
        var aliases = tenant.Aliases.Where(alias => alias.Key != "staff").Select(
            alias => new { address = $"{alias.Key}@{tenant.Domain}", targets = alias.Value });
        HttpContent imported =
            await node.CallAsync(HttpMethod.Post, "imports", new { users = Array.Empty<object>(), aliases });
        Assert.Contains("\"faults\":[]", await imported.ReadAsStringAsync(Cancelled), StringComparison.Ordinal);
        if (tenant.WildcardTarget is not null)
        {
            await node.AddDomainAsync(tenant.WildcardDomain, tenant.Domain);
            await PutAsync(
                $"aliases/*@{tenant.WildcardDomain}", new { targets = (string[])[$"*@{tenant.WildcardTarget}"] });
        }

        if (tenant.HasArchive)
        {
            string content = $"require \"copy\"; redirect :copy \"{tenant.Archive}\";";
            await PutAsync($"tenants/{tenant.Domain}/sieve/main", new { content, activate = true });
        }

        if (tenant.Vault is { } vault)
        {
            if (ModelRoutes.DomainOf(vault) == tenant.Domain)
            {
                await PutAsync($"users/{vault}", new { password = ModelNode.Password });
                await PutAsync($"users/{vault}/sieve/main", new { content = "discard;", activate = true });
                await PutAsync($"users/{vault}/reply", new { subject = "Away", text = vault });
            }

            await PutAsync($"tenants/{tenant.Domain}/archive", new { address = vault });
        }

        if (tenant.Limit is { } limit)
        {
            await node.CallAsync(
                HttpMethod.Patch, $"sending/tenants/{tenant.Domain}",
                new { userRecipientsPerDay = limit.ToString(CultureInfo.InvariantCulture) });
        }
    }

    private async Task SetUpAsync(ModelUser user)
    {
        string path = $"users/{user.Address}";
        if (user.Forwards.Length > 0)
        {
            await PutAsync($"{path}/forwarding", new { targets = user.Forwards, keepsCopy = user.KeepsCopy });
        }

        if (user.Script != ModelScript.None)
        {
            await PutAsync($"{path}/sieve/main", new { content = ScriptOf(user), activate = true });
        }

        if (user.IsOutOfOffice)
        {
            await PutAsync($"{path}/reply", new { subject = "Away", text = user.Text });
        }

        if (user.Grant is not null)
        {
            await PutAsync($"{path}/send-as/{user.Grant}");
        }

        if (user.Blocks is not null)
        {
            await node.CallAsync(
                HttpMethod.Post, $"{path}/senders", new { action = "block", senders = (string[])[user.Blocks] });
        }
    }

    private async Task SuspendAsync()
    {
        foreach (ModelUser user in host.Users.Where(user => user.WillBeSuspended))
        {
            await PutAsync($"users/{user.Address}/suspension", new { suspended = true });
        }

        foreach (ModelTenant tenant in host.Tenants.Where(tenant => tenant.WillBeSuspended))
        {
            await node.CallAsync(HttpMethod.Patch, $"tenants/{tenant.Domain}", new { suspended = true });
        }
    }

    private Task SendAsync(ModelMessage message)
    {
        _messages.Add(message);
        return node.SendAsync(message);
    }

    private async Task SendToSrsAddressAsync()
    {
        List<SeenMail> sent = Sent();
        var rewritten =
            from message in _messages.Where(message => !message.IsSecondRound)
            from mail in sent.OrderBy(mail => mail.Sender, StringComparer.Ordinal)
            where mail.IsCopyOf(message) && mail.Sender!.StartsWith("SRS", StringComparison.Ordinal)
            select (Address: mail.Sender!, Owner: message.Sender);
        foreach ((string address, string owner) in rewritten.Take(1).ToArray())
        {
            await SendAsync(ModelMessage.ToSrsAddress(host, _messages.Count, address, owner, isBounce: false));
            await SendAsync(ModelMessage.ToSrsAddress(host, _messages.Count, address, owner, isBounce: true));
        }
    }

    private List<SeenMail> Sent() => node.SentFor(host.Seed);

    private bool IsOurs(string address) => address.Contains($".s{host.Seed}.", StringComparison.Ordinal);

    /// <summary>Waits until all that is left of this host's mail is held or deferred. A mail loop fails here.</summary>
    private async Task<List<QueueEntry>> WaitForQueueAsync()
    {
        long start = Stopwatch.GetTimestamp();
        using PeriodicTimer polls = new(TimeSpan.FromMilliseconds(80));
        while (true)
        {
            await polls.WaitForNextTickAsync(Cancelled);
            List<QueueEntry> ours = (await node.ListAsync<QueueEntry>("queue?"))
                .FindAll(entry => IsOurs(entry.Recipient) || IsOurs(entry.Sender));
            if (ours.TrueForAll(entry => entry.IsSettled))
            {
                return ours;
            }

            if (Stopwatch.GetElapsedTime(start) >= QueueTimeout)
            {
                Assert.Fail(
                    $"Seed {host.Seed}: the queue does not empty:\n{string.Join('\n', ours)}\n{host}\n{node.Log}");
            }

            polls.Period = TimeSpan.FromSeconds(Math.Min(polls.Period.TotalSeconds * 2, 1));
        }
    }

    private async Task<List<SeenMail>> ReadMailboxesAsync(ModelTenant tenant)
    {
        HttpContent export;
        await node.Exports.WaitAsync(Cancelled);
        try
        {
            export = await node.CallAsync(HttpMethod.Get, $"tenants/{tenant.Domain}/export");
        }
        finally
        {
            node.Exports.Release();
        }

        List<SeenMail> found = [];
        await using TarReader archive = new(await export.ReadAsStreamAsync(Cancelled));
        while (await archive.GetNextEntryAsync(cancellationToken: Cancelled) is { } entry)
        {
            if (entry.DataStream is not null
                && entry.Name.Split('/') is ["mail", var domain, var name, .. var folder, "cur" or "new", _])
            {
                using StreamReader reader = new(entry.DataStream, leaveOpen: true);
                found.Add(new($"{name}@{domain}", null, await reader.ReadToEndAsync(Cancelled))
                {
                    IsInInbox = folder.Length == 0,
                    IsInSentFolder = folder is [".Sent"],
                });
            }
        }

        return found;
    }
}
