using System.Text.Json.Nodes;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Access.SingleSignOn;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Terms;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms;

/// <summary>Plays seeded changes by all parties on one tenant, and compares each result with the oracle.</summary>
internal sealed class PartyRun(SignOnNode node, string d, PartyClient host, PartyClient tenant, int seed)
{
    private static readonly string[] s_users = ["ann", "bob"];
    private static readonly (string Name, int Bit)[] s_switches = [("pop3", 2), ("sending", 32)];

    private readonly Random _random = new(seed);
    private readonly PartyOracle _oracle = new();
    private readonly List<string> _log = [$"seed {seed}"];

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string[] Plans => [$"a.{d}", $"b.{d}"];

    public async Task PlayAsync(int steps)
    {
        var directory = new DirectoryRequest
        {
            Servers = [$"ldaps://ldap.{d}"], BindDn = "cn=mail", BindPassword = "unused", Interval = "off",
        };
        Assert.Null((await node.Service<DirectoryOperations>().SetAsync(Caller.Host, d, directory, Cancelled)).Refusal);
        await SyncAsync(isDisabled: false);
        await Task.WhenAll(Plans.Select(plan => node.OkAsync($"plan set {plan}")));
        for (var step = 0; step < steps; step++)
        {
            var (by, user) = (Pick(host, tenant), Pick(s_users));
            await (_random.Next(50) switch
            {
                < 15 => LimitAsync(by, Pick("tenant", "domain", "domain", user, user, user)),
                < 23 => SwitchAsync(by, Pick("tenant", user, user)),
                < 32 => SuspendAsync(by, user, Pick(true, false)),
                < 35 => ScimAsync(user, Pick(true, false, false)),
                < 38 => SyncAsync(Pick(true, false)),
                38 => ImportAsync(by),
                39 => RestoreAsync(by),
                < 44 => ChangePlanAsync(Pick(host, by), Pick(Plans)),
                _ => AssignAsync(Pick(host, by), Pick("tenant", user), Pick(["none", .. Plans])),
            });
            if (_random.Next(2) == 0)
            {
                await LimitSendingAsync(Pick(host, tenant), Pick("tenant", Pick(s_users)));
            }

            await CheckAsync();
        }
    }

    /// <summary>Compares the API, the caches of delivery, and the queries of logins, shares and retention.</summary>
    public async Task CheckAsync()
    {
        var (store, now) = (node.Running.Node.Store, DateTimeOffset.UnixEpoch.AddYears(50));
        await node.SqlAsync(
            "UPDATE folder SET oldest = 0 WHERE id = 1 AND oldest <> 0 AND mailbox IN "
            + "(SELECT a.id FROM account a JOIN domain d ON d.id = a.domain WHERE d.name = $1)", d);
        var searched =
            await new RetentionSearch(node.Service<ISqlEngine>()).FindAsync("", null, now, 99_999, Cancelled);
        var listed = await node.Service<IQuotaStore>().ListRetentionAsync(new(0), null, now, 99_999, Cancelled);
        foreach (var user in s_users)
        {
            var account = (await store.Directory.FindAccountAsync(user, d, Cancelled))!;
            var quota = await host.GetAsync($"quotas/mailboxes/{user}@{d}");
            foreach (var what in (string[])["storage", "retention"])
            {
                Expect(_oracle.InForce(user, what), Limit(quota[what]!["value"]), $"{what} of {user}");
                Expect(_oracle.Of("tenant", user, what), Limit(quota[what]!["tenantValue"]), $"own {what} of {user}");
            }

            var cached = await node.Service<MailboxQuotas>().FindAsync(account.Id.Mailbox, Cancelled);
            Expect(_oracle.InForce(user, "storage"), cached!.Limits.Storage.Value ?? PartyOracle.Unlimited, "cache");
            foreach (var found in new[] { searched.Candidates, listed.Candidates })
            {
                var due = found.SingleOrDefault(one => one.Mailbox == account.Id.Mailbox);
                Expect(_oracle.InForce(user, "retention"), (now - due?.Before)?.Days ?? PartyOracle.Unlimited, "sweep");
            }

            var off = s_switches.Where(one => _oracle.InForce(user, one.Name) == 0).ToList();
            var shown = (await host.GetAsync($"users/{user}@{d}/switches"))["items"]!.AsArray();
            Expect(
                string.Join(' ', off.Select(one => one.Name)),
                string.Join(' ', shown.Where(one => !(bool)one!["isOn"]!).Select(one => one!["name"])), "switches");
            Expect(off.Sum(one => one.Bit), (int)account.SwitchedOff, "switches of the login");
            var ofShares = await node.SqlAsync(
                $"SELECT CAST({SwitchSql.OfOwner} AS text) FROM account o WHERE id = $1", account.Id.Value);
            Expect($"{off.Sum(one => one.Bit)}", ofShares[0], "switches of the shares");

            var parties = (await host.GetAsync($"users/{user}@{d}/suspension"))["suspendedBy"]?.AsArray() ?? [];
            Expect(
                string.Join(' ', _oracle.Suspenders(user)),
                string.Join(' ', parties.Select(one => $"{one}").Order(StringComparer.Ordinal)), $"parties of {user}");
            Expect(parties.Count > 0, account.Suspended, "suspension");
            await CheckSendingAsync(user, account);
        }
    }

    private static long Limit(JsonNode? value) => (long?)value ?? PartyOracle.Unlimited;

    private static string Json(bool value) => value ? "true" : "false";

    private static string SendingText(long? limit) => limit switch
    {
        null => "inherit",
        PartyOracle.Unlimited => "none",
        _ => $"{limit}",
    };

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private void Expect<T>(T expected, T actual, string what)
    {
        if (!Equals(expected, actual))
        {
            Assert.Fail($"{what} is {actual} instead of {expected} after:\n{string.Join('\n', _log)}");
        }
    }

    private async Task LimitAsync(PartyClient by, string place)
    {
        var (what, route) = (Pick("storage", "retention"), Pick("PATCH", "PATCH", "PUT", "command", "form"));
        var value = Pick<long?>(null, 1000, 2000, 3000, PartyOracle.Unlimited);
        var text = value is null ? "inherit" : value == PartyOracle.Unlimited ? "none" : $"{value}";
        var unit = what == "storage" && value < PartyOracle.Unlimited ? "+bytes" : "";
        var (path, name, page) = place switch
        {
            "tenant" => ($"tenants/{d}", $"--tenant {d}", $"tenant/limits?tenant={d}"),
            "domain" => ($"domains/{d}", d, $"domain/settings?domain={d}"),
            _ => ($"mailboxes/{place}@{d}", $"{place}@{d}", $"user?address={place}@{d}"),
        };
        _log.Add($"{by.Who} by {route}: {what} of {place} = {text}");
        var isDone = await (route switch
        {
            "command" => by.RunAsync($"quota set {name} --{what} {text}"),
            "form" => by.PostAsync($"{page}&do=limits", $"shorten=on&{what}={(value is null ? "" : text)}{unit}"),
            _ => by.SendAsync(
                route, $"quotas/{path}", route == "PUT" && value is null ? "{}" : $"{{'{what}':'{text}'}}"),
        });
        Expect(_oracle.SetLimit(by.Who, place, what, value, route is "PUT" or "form"), isDone, "success");
        if (by == host && route is "PATCH" or "command" && value is { } granted)
        {
            // A domain's value is a default, which leaves the tenant's longer retention time in force.
            var isDefault = place == "domain" && what == "retention";
            var expected = isDefault ? Math.Max(granted, _oracle.InForce(place, what)) : granted;
            Expect(expected, Limit((await by.GetAsync($"quotas/{path}"))[what]!["value"]), "the host's value");
        }
    }

    /// <summary>Compares the API, and the caches from which the queue takes the limits.</summary>
    private async Task CheckSendingAsync(string user, AccountRecord account)
    {
        var shown = (await host.GetAsync($"sending/users/{user}@{d}"))["settings"]!.AsArray();
        var policy = node.Service<SendingPolicy>();
        var rules = await policy.GetAsync(account.Tenant);
        var own = await policy.OfUserAsync(account.Id);
        foreach (var (what, _, _) in PartyOracle.SendingLimits)
        {
            var expected = SendingText(_oracle.SendingLimit(user, what));
            var setting = SendingSetting.All.Single(one => one.Name == what);
            Expect(expected, $"{shown.Single(one => $"{one!["name"]}" == what)!["value"]}", $"{what} of {user}");
            Expect(expected, rules.Of(setting, account.Tenant, own).Text, $"cached {what} of {user}");
        }
    }

    private async Task LimitSendingAsync(PartyClient by, string place)
    {
        var (what, option, _) = Pick(PartyOracle.SendingLimits);
        var value = Pick<long?>(null, 100, 300, 5000, PartyOracle.Unlimited);
        var text = SendingText(value);
        var route = Pick("PATCH", "command", "command", "form", "plan");
        if (route == "plan")
        {
            var plan = Pick(Plans);
            _log.Add($"host: {what} of plan {plan} = {text}");
            await node.OkAsync($"plan set {plan} {option} {text}");
            _oracle["plan", plan, what] = value;
            return;
        }

        var (kind, key, name) = place == "tenant" ? ("tenant", "tenant", d) : ("user", "address", $"{place}@{d}");
        _log.Add($"{by.Who} by {route}: {what} of {place} = {text}");
        var isDone = await (route switch
        {
            "command" => by.RunAsync($"sending set --{kind} {name} {option} {text}"),
            "form" => by.PostAsync($"{kind}/sending?{key}={name}&do=save", SendingFields(by.Who, place, what, value)),
            _ => by.SendAsync(route, $"sending/{kind}s/{name}", $"{{'{what}':'{text}'}}"),
        });
        Expect(_oracle.SetSendingLimit(by.Who, place, what, value, route == "form"), isDone, "success");
        if (isDone && route == "command")
        {
            foreach (var user in s_users)
            {
                var isDue = by == tenant && place == "tenant" && _oracle.IsAboveSendingDefault(user, what);
                Expect(isDue, by.Output.Contains($"{user}@{d} (", StringComparison.Ordinal), $"warning about {user}");
            }
        }
    }

    /// <summary>The form shows the party's stored values, of which one is changed.</summary>
    private string SendingFields(string who, string place, string what, long? value)
    {
        var fields =
            from limit in PartyOracle.SendingLimits
            let typed = limit.Name == what ? value : _oracle[who, place, limit.Name]
            where typed is not null
            select $"{limit.Name}={SendingText(typed)}";
        return string.Join('&', fields);
    }

    private async Task SwitchAsync(PartyClient by, string place)
    {
        var (what, route) = (Pick(s_switches).Name, Pick("PATCH", "command", "form"));
        var (value, text) = Pick<(long?, string)>((null, "default"), (0, "off"), (1, "on"));
        var (kind, key, name) = place == "tenant" ? ("tenant", "tenant", d) : ("user", "address", $"{place}@{d}");
        _log.Add($"{by.Who} by {route}: {what} of {place} = {text}");
        _oracle.SetSwitch(by.Who, place, what, value, route == "form");
        Assert.True(await (route switch
        {
            "command" => by.RunAsync($"{kind} switches {name} --{what} {text}"),
            "form" => by.PostAsync($"{kind}/switches?{key}={name}&do=save", $"{what}={text}"),
            _ => by.SendAsync(route, $"{kind}s/{name}/switches", $"{{'{text}':['{what}']}}"),
        }));
    }

    private async Task ChangePlanAsync(PartyClient by, string plan)
    {
        var (storage, route) = (Pick<long?>(null, 1024, 2048, PartyOracle.Unlimited), Pick("PUT", "command", "form"));
        var size = storage is null ? "inherit" : storage == PartyOracle.Unlimited ? "none" : $"{storage / 1024}K";
        var (off, on) = Pick(("pop3", "sending"), ("sending", "pop3"), ("pop3", "dav"), ("sending", "dav"));
        _log.Add($"{by.Who} by {route}: plan {plan} has {size}, {off} off, {on} on");
        var isDone = await (route switch
        {
            "command" => by.RunAsync($"plan set {plan} --mailbox-storage {size} --off {off} --on {on}"),
            "form" => by.PostAsync($"plan?name={plan}&do=save", $"mailbox={size}&{off}=off&{on}=on"),
            _ => by.SendAsync(route, $"plans/{plan}", $"{{'mailboxStorage':'{size}','off':['{off}'],'on':['{on}']}}"),
        });
        Expect(by == host, isDone, "success");
        if (isDone)
        {
            _oracle["plan", plan, "storage"] = storage;
            foreach (var (name, _) in s_switches)
            {
                _oracle["plan", plan, name] = name == off ? 0 : name == on ? 1 : null;
            }

            // PUT and the form replace the whole plan.
            if (route != "command")
            {
                foreach (var limit in PartyOracle.SendingLimits)
                {
                    _oracle["plan", plan, limit.Name] = null;
                }
            }
        }
    }

    private async Task AssignAsync(PartyClient by, string place, string plan)
    {
        var (route, body) = (Pick("PUT", "PATCH", "command", "form"), $"{{'plan':'{plan}'}}");
        _log.Add($"{by.Who} by {route}: plan of {place} = {plan}");
        var isDone = await ((place, route) switch
        {
            ("tenant", "command") => by.RunAsync($"tenant set {d} --plan {plan}"),
            ("tenant", "form") => by.PostAsync($"tenant/limits?tenant={d}&do=save", $"plan={plan}&dmarc=junk&index=on"),
            ("tenant", _) => by.SendAsync(route, $"tenants/{d}", body),
            (_, "command") => by.RunAsync($"user plan {place}@{d} {plan}"),
            (_, "form") => by.PostAsync($"user/plan?address={place}@{d}&do=save", $"plan={plan}"),
            _ => by.SendAsync("PUT", $"users/{place}@{d}/plan", body),
        });
        Expect(by == host, isDone, "success");
        if (isDone)
        {
            _oracle.Plans[place] = plan;
        }
    }

    private async Task SuspendAsync(PartyClient by, string user, bool isSuspended)
    {
        var (address, verb, undo) = ($"{user}@{d}", isSuspended ? "suspend" : "resume", isSuspended ? "" : " --undo");
        var route = Pick("suspension", "user", "bulk", "command", "form", "own command", "own form", "own user");
        _log.Add($"{by.Who} by {route}: {verb} {user}");
        var isDone = await (route switch
        {
            "own user" when !isSuspended => by.SendAsync("PUT", $"users/{address}", "{}"),
            "own form" when !isSuspended => by.PostAsync($"user?address={address}&do=lift"),
            "own command" => by.RunAsync($"user suspend {address} --party {by.Who}{undo}"),
            "command" => by.RunAsync($"user suspend {address}{undo}"),
            "bulk" => by.RunAsync($"user bulk {verb} {address}"),
            "form" => by.PostAsync($"user?address={address}&do={verb}"),
            _ => by.SendAsync(
                "PUT", $"users/{address}{(route == "suspension" ? "/suspension" : "")}",
                $"{{'suspended':{Json(isSuspended)}}}"),
        });
        if (isSuspended || route.StartsWith("own", StringComparison.Ordinal))
        {
            _oracle.Suspend(by.Who, user, isSuspended);
            Expect(true, isDone, "success");
        }
        else
        {
            var isAllowed = _oracle.Resume(by.Who, user);
            Expect(isAllowed || (route == "user" && !_oracle.Suspenders(user).Contains("host")), isDone, "success");
        }
    }

    private async Task ScimAsync(string user, bool isSuspended)
    {
        var (users, active) = ($"{node.Web}scim/v2/Users", $"'active':{Json(!isSuspended)}");
        var found = (await tenant.GetAsync($"{users}?filter=userName eq \"{user}@{d}\""))["Resources"]![0]!;
        Expect(!_oracle.Suspenders(user).Contains("provider"), (bool)found["active"]!, "SCIM's state");
        var (method, body) = Pick(
            ("PUT", $"{{'userName':'{user}@{d}',{active}}}"),
            ("PATCH", $"{{'Operations':[{{'op':'replace','value':{{{active}}}}}]}}"));
        _log.Add($"SCIM by {method}: {user} {active}");
        _oracle.Suspend("provider", user, isSuspended);
        Expect(true, await tenant.SendAsync(method, $"{users}/{found["id"]}", body), "success");
    }

    /// <summary>Plans and writes a sync of a directory that has only ann.</summary>
    private async Task SyncAsync(bool isDisabled)
    {
        var (syncs, directories) = (node.Service<DirectorySyncStore>(), node.Service<TenantDirectoryStore>());
        var id = (await node.Running.Node.Store.Tenants.FindAsync(d, Cancelled))!.Id;
        var contents = new DirectoryContents { Users = { new("a", "cn=a", [$"ann@{d}"]) { IsDisabled = isDisabled } } };
        var claim = (await directories.ClaimAsync(id, onlyIfDue: false, Cancelled))!;
        var plan = new SyncPlan(contents, await syncs.ReadAsync(id, Cancelled), false, false, false);
        foreach (var batch in DirectorySyncStore.Batches(plan.Steps))
        {
            await syncs.WriteAsync(claim, batch, _ => { }, Cancelled);
        }

        await directories.ReleaseAsync(claim, Cancelled);
        _log.Add($"sync: ann is disabled: {isDisabled}");
        _oracle.Suspend("directory", "ann", isDisabled);
    }

    private async Task ImportAsync(PartyClient by)
    {
        var (file, isSuspended) = (node.NewPath(), Pick(true, false));
        await File.WriteAllTextAsync(file, $"address,quota,suspended\nbob@{d},1000 bytes,{isSuspended}\n", Cancelled);
        _log.Add($"{by.Who}: import a new bob, suspended: {isSuspended}");
        Assert.True(await by.SendAsync("DELETE", $"users/bob@{d}"));
        Assert.True(await by.RunAsync($"import users {file}"), by.Output);
        _oracle.Forget("bob", by.Who);
        _oracle[by.Who, "bob", "storage"] = 1000;
        if (isSuspended)
        {
            _oracle.Suspend(by.Who, "bob", isSuspended: true);
        }
    }

    private async Task RestoreAsync(PartyClient by)
    {
        _log.Add($"{by.Who}: remove and restore bob");
        Assert.True(await by.SendAsync("DELETE", $"users/bob@{d}"));
        Assert.True(await by.RunAsync($"user restore bob@{d}"), by.Output);
    }
}
