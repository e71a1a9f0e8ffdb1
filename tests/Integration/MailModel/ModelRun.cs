using System.Diagnostics;
using System.Formats.Tar;
using System.Text.Json.Nodes;
using Xunit;

namespace MailCluster.Integration.MailModel;

/// <summary>
/// Plays the traffic of one generated host, and collects the result. The second round meets suspended and moving users.
/// At the end all waiting mail is let through, so that a queue entry cannot stand in for a lost message.
/// </summary>
internal sealed class ModelRun(ModelNode node, ModelHost host, Random random)
{
    public const int SeedsPerCustomerRound = 3;

    private const int FirstRoundMessages = 8;
    private const int SecondRoundMessages = 3;
    private static readonly TimeSpan QueueTimeout = TimeSpan.FromSeconds(120);

    private readonly ModelSetup _setup = new(node, host);
    private readonly ModelResult _result = new([], [], [], [], []);
    private readonly int _firstHour = TimeProvider.System.GetUtcNow().Hour;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async Task<ModelResult> PlayAsync()
    {
        // Without a start, each search would read the trace of all earlier runs.
        string search = $"trace?since={TimeProvider.System.GetUtcNow().AddSeconds(-1):s}Z";
        ILookup<bool, ModelMessage> rounds = Generate().ToLookup(message => message.IsSecondRound);
        await _setup.SetUpAsync();
        await SendAsync(rounds[false]);
        await MailLinksAsync(isSecondRound: false);
        await ReleaseJunkAsync();
        await WaitForQueueAsync(entry => entry.IsSettled);
        await _setup.SetSuspendedAsync(true);
        await SendDuringMovesAsync(rounds[true]);

        List<QueueEntry> waiting = await WaitForQueueAsync(entry => entry.IsSettled
            && (!entry.WaitsForMove || host.Users.Any(user => user.WillBeRelayed && user.Address == entry.Recipient)));
        int onTime = Sent().Count;
        await EmptyQueueAsync(waiting);
        foreach ((int index, SeenMail mail) in Sent().Index())
        {
            Record(mail with { IsLate = index >= onTime });
        }

        _result.Quarantined.AddRange(await ReadQuarantinesAsync());
        foreach (ModelTenant tenant in host.Tenants)
        {
            await ReadMailboxesAsync(tenant, Record, _result.Calendars);
        }

        await ReadTraceAsync(search);
        if (host.Seed % SeedsPerCustomerRound == 0)
        {
            _result.Customers = await PlayCustomersAsync();
        }

        // A short queue keeps the polls of the other runs cheap.
        foreach (QueueEntry entry in _result.Queued)
        {
            await node.CallAsync(HttpMethod.Post, $"queue/{entry.Id}/remove");
        }

        return _result;
    }

    private async Task<CustomerRound> PlayCustomersAsync()
    {
        CustomerRound round = CustomerRound.Generate(host, random);
        string owner = round.LockedTenant is { } late ? $"tenants/{late.Domain}" : $"users/{round.Locked[0].Address}";
        await node.MoveMxAsync(round.Departed.Domain, round.Routing);
        await node.CallAsync(HttpMethod.Put, $"{owner}/lock", new { });
        foreach (ModelMessage message in round.Messages)
        {
            await (message.UsesJmap ? node.SubmitAsync(message) : node.SendAsync(message));
        }

        await WaitForQueueAsync(entry => entry.IsJunk || entry.WaitsForLock);
        await CollectAsync(round.DuringLock);
        await node.CallAsync(HttpMethod.Delete, $"{owner}/lock");
        await WaitForQueueAsync(entry => entry.IsJunk);
        await CollectAsync(round.AfterLock);
        return round;
    }

    private async Task CollectAsync(List<SeenMail> seen)
    {
        seen.AddRange(Sent());
        foreach (ModelTenant tenant in host.Tenants)
        {
            await ReadMailboxesAsync(tenant, seen.Add, []);
        }
    }

    private List<ModelMessage> Generate()
    {
        List<ModelMessage> messages = [.. Enumerable.Range(0, FirstRoundMessages + SecondRoundMessages)
            .Select(number => ModelMessage.Generate(host, number, number >= FirstRoundMessages, random))];
        foreach (int round in Enumerable.Range(0, 2))
        {
            ModelTenant inviting = host.Tenants[(host.Seed + round) % host.Tenants.Length];
            messages.Add(ModelMessage.Junk(host, messages.Count, isSecondRound: round == 1, random));
            messages.Add(ModelMessage.Invitation(inviting, messages.Count, isSecondRound: round == 1, random));
        }

        return messages;
    }

    private async Task SendAsync(params IEnumerable<ModelMessage> messages)
    {
        foreach (ModelMessage message in messages)
        {
            _result.Messages.Add(message);
            await (message.UsesJmap ? node.SubmitAsync(message)
                : message.Organizer is null ? node.SendAsync(message) : node.InviteAsync(message));
        }
    }

    /// <summary>The two rounds together ask for one link more than the person may get.</summary>
    private async Task MailLinksAsync(bool isSecondRound)
    {
        ModelUser person = host.Tenants[host.Seed % host.Tenants.Length].Users[0];
        foreach (ModelUser? holder in (ModelUser?[])[random.Pick([.. host.Users.Except([person])]), null])
        {
            LinkRequest request = new(person, holder, isSecondRound);
            _result.LinkRequests.Add(request with
            {
                IsAccepted = await node.MailLinkAsync(request),
                IsInLaterHour = TimeProvider.System.GetUtcNow().Hour != _firstHour,
            });
        }
    }

    private async Task ReleaseJunkAsync()
    {
        string junk = _result.Messages.Single(message => message.IsJunk).Id;
        _result.Released.AddRange((await ReadQuarantinesAsync()).Where(entry => entry.Message == junk));
        foreach (QuarantineEntry entry in _result.Released)
        {
            await node.CallAsync(HttpMethod.Post, $"quarantine/{entry.Id}/release");
        }
    }

    /// <summary>The move of a user whose mail is relayed finishes later, so the routes stay the same.</summary>
    private async Task SendDuringMovesAsync(IEnumerable<ModelMessage> messages)
    {
        Dictionary<ModelUser, int> counts = [];
        foreach (ModelUser user in host.Users.Where(user => user.Move != ModelMove.None))
        {
            await _setup.SetMoveAsync(user, user.Move == ModelMove.Held ? "held" : "moving");
            counts[user] = await CountMessagesAsync(user);
        }

        await SendAsync(messages);
        await SendToSrsAddressAsync();
        await MailLinksAsync(isSecondRound: true);
        List<QueueEntry> queued = await WaitForQueueAsync(entry => entry.IsSettled);
        _result.WaitedForMove.AddRange(queued.Where(entry => entry.WaitsForMove));
        foreach ((ModelUser user, int before) in counts)
        {
            if (await CountMessagesAsync(user) != before)
            {
                _result.ChangedWhileMoving.Add(user.Address);
            }

            if (!user.WillBeRelayed)
            {
                await _setup.SetMoveAsync(user, "finished");
            }
        }
    }

    private async Task<int> CountMessagesAsync(ModelUser user)
    {
        HttpContent move = await node.CallAsync(HttpMethod.Get, $"users/{user.Address}/move");
        return (await move.ReadFromJsonAsync<JsonNode>(Cancelled))!["folders"]!.AsArray()
            .Sum(folder => (int)folder!["messages"]!);
    }

    private async Task EmptyQueueAsync(List<QueueEntry> waiting)
    {
        await _setup.SetSuspendedAsync(false);
        foreach (ModelTenant tenant in host.Tenants.Where(tenant => tenant.Limit is not null))
        {
            await _setup.SetLimitAsync(tenant, 1000);
        }

        foreach (QueueEntry entry in waiting.Where(entry => !entry.IsJunk && !entry.WaitsForMove))
        {
            await node.CallAsync(HttpMethod.Post, $"queue/{entry.Id}/{(entry.Held is null ? "retry" : "release")}");
        }

        // The end of a move would take back the copies that still wait for the relay host.
        await WaitForQueueAsync(entry => entry.Held is not null || entry.WaitsForMove);
        foreach (ModelUser user in host.Users.Where(user => user.WillBeRelayed))
        {
            await _setup.SetMoveAsync(user, "finished");
        }

        _result.Queued.AddRange(await WaitForQueueAsync(entry => entry.Held is not null));
    }

    private void Record(SeenMail mail)
    {
        List<SeenMail> list = mail.Mentions(ModelNode.LinkPath) ? _result.Links
            : host.Tenants.Any(tenant => tenant.Vault == mail.Recipient) ? _result.Archived
            : mail.IsInSentFolder ? _result.InSentFolders
            : mail.Sender is null ? _result.Stored : _result.Sent;
        list.Add(mail);
    }

    private async Task<List<QuarantineEntry>> ReadQuarantinesAsync()
    {
        List<QuarantineEntry> entries = [];
        foreach (ModelTenant tenant in host.Tenants)
        {
            entries.AddRange(await node.ListAsync<QuarantineEntry>($"quarantine?tenant={tenant.Domain}"));
        }

        return entries;
    }

    private async Task ReadTraceAsync(string search)
    {
        List<TraceEntry> trace = _result.Trace;
        trace.AddRange(await node.ListAsync<TraceEntry>($"{search}&address={host.FarDomain}"));
        foreach (ModelTenant tenant in host.Tenants)
        {
            trace.AddRange(await node.ListAsync<TraceEntry>($"{search}&tenant={tenant.Domain}"));
            if (tenant.WildcardTarget is null)
            {
                // The domain is not hosted, so mail for it is remote mail.
                trace.AddRange(await node.ListAsync<TraceEntry>($"{search}&address={tenant.WildcardDomain}"));
            }
        }

        // CalDAV gives no id. The invitation is the organizer's only message that was queued without an SMTP session.
        foreach (ModelMessage invitation in _result.Messages.Where(message => message.Organizer is not null))
        {
            invitation.Id = trace.Find(entry => entry is { Event: "waiting", Reason: { } reason }
                && entry.Sender == invitation.Sender && _result.Messages.TrueForAll(other => other.Id != entry.Message)
                && (reason.Contains("calendar", StringComparison.Ordinal)
                    || (reason.Contains("held", StringComparison.Ordinal)
                        && entry.Recipient == invitation.Recipients[0])))?.Message ?? "";
        }
    }

    private async Task SendToSrsAddressAsync()
    {
        List<SeenMail> sent = Sent();
        var rewritten =
            from message in _result.Messages.Where(message => !message.IsSecondRound)
            from mail in sent.OrderBy(mail => mail.Sender, StringComparer.Ordinal)
            where mail.IsCopyOf(message) && mail.Sender!.StartsWith("SRS", StringComparison.Ordinal)
            select (Address: mail.Sender!, Owner: message.Sender);
        foreach ((string address, string owner) in rewritten.Take(1).ToArray())
        {
            await SendAsync(ModelMessage.ToSrsAddress(host, _result.Messages.Count, address, owner, isBounce: false));
            await SendAsync(ModelMessage.ToSrsAddress(host, _result.Messages.Count, address, owner, isBounce: true));
        }
    }

    private List<SeenMail> Sent() => node.SentFor(host.Seed);

    private bool IsOurs(string address) => address.Contains($".s{host.Seed}.", StringComparison.Ordinal);

    /// <summary>Waits until all that is left of this host's mail may stay queued. A mail loop fails here.</summary>
    private async Task<List<QueueEntry>> WaitForQueueAsync(Predicate<QueueEntry> mayStay)
    {
        long start = Stopwatch.GetTimestamp();
        using PeriodicTimer polls = new(TimeSpan.FromMilliseconds(80));
        while (true)
        {
            await polls.WaitForNextTickAsync(Cancelled);
            List<QueueEntry> ours = (await node.ListAsync<QueueEntry>("queue?"))
                .FindAll(entry => IsOurs(entry.Recipient) || IsOurs(entry.Sender));
            if (ours.TrueForAll(mayStay))
            {
                return ours;
            }

            if (Stopwatch.GetElapsedTime(start) >= QueueTimeout)
            {
                Assert.Fail(
                    $"Seed {host.Seed}: the queue does not empty:\n{string.Join('\n', ours)}\n{host}\n"
                    + node.LogForFailure());
            }

            polls.Period = TimeSpan.FromSeconds(Math.Min(polls.Period.TotalSeconds * 2, 1));
        }
    }

    private async Task ReadMailboxesAsync(
        ModelTenant tenant, Action<SeenMail> record, List<KeyValuePair<string, string>> calendars)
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

        await using TarReader archive = new(await export.ReadAsStreamAsync(Cancelled));
        while (await archive.GetNextEntryAsync(cancellationToken: Cancelled) is { } entry)
        {
            if (entry.DataStream is null || entry.Name.Split('/') is not [var kind, var domain, var name, .. var path])
            {
                continue;
            }

            using StreamReader reader = new(entry.DataStream, leaveOpen: true);
            string text = await reader.ReadToEndAsync(Cancelled);
            if (kind == "mail" && path is [.. var folder, "cur" or "new", _])
            {
                record(new($"{name}@{domain}", null, text)
                {
                    IsInInbox = folder.Length == 0,
                    IsInSentFolder = folder is [".Sent"],
                });
            }
            else if (kind == "collections")
            {
                calendars.Add(new($"{name}@{domain}", text));
            }
        }
    }
}
