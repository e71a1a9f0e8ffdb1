using System.Collections.Immutable;
using System.Net;
using System.Threading.Channels;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Remote;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Profiles;

/// <summary>Fills a node's cache through the services that mail uses, and compares it with the store.</summary>
internal sealed class WarmNode
{
    private static readonly AccountId Marker = new(-1);

    private readonly Channel<bool> _markers = Channel.CreateUnbounded<bool>();

    public WarmNode(RunningNode running)
    {
        Running = running;
        Service<ISqlEngine>().Noticed -= Cache.Apply;
        Service<ISqlEngine>().Noticed += OnNoticed;
    }

    public RunningNode Running { get; }

    public ProfileCache Cache => Service<ProfileCache>();

    /// <summary>Plants a fault: notices of this kind do not reach the cache.</summary>
    public NoticeKind? Lost { get; set; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public T Service<T>()
        where T : notnull => Running.Node.Services.GetRequiredService<T>();

    /// <summary>Waits for all notices of committed changes. PostgreSQL delivers them in order.</summary>
    public async Task CatchUpAsync(ISqlEngine other)
    {
        await other.ChangeAsync(
            DirectoryScope.Host, ChangeNotice.Of(Marker, Topics.None), _ => new(DirectoryChange.Done), Token);
        await _markers.Reader.ReadAsync(Token);
    }

    public async Task UseHostAsync()
    {
        await UseAsync(default(TenantId), SieveOwner.Host);
        await Service<AccountDirectory>().FindLoginAsync("nobody", Token);
        await Service<AccountDirectory>().ResolveAsync("postmaster", null, Token);
        await Service<DeclaredGateways>().ContainsAsync(IPAddress.Loopback);
    }

    public async Task UseDomainAsync(string domain)
    {
        await Service<HostedDomains>().FindAsync(domain, Token);
        await Service<IOutgoingMail>().PrefetchAsync($"any@{domain}");
        if (await Service<AccountDirectory>().FindTenantAsync(domain, Token) is { } tenant)
        {
            await UseAsync(tenant, SieveOwner.Of(tenant));
        }
    }

    public async Task UseAddressAsync(string address)
    {
        if (await Service<AccountDirectory>().FindLoginAsync(address, NameUse.Delivery, Token) is { } user)
        {
            await UseScriptsAsync(SieveOwner.Of(user.Id.Mailbox));
            await Service<SendingPolicy>()
                .IsGrantedAsync(SmtpAddress.Read(address), new(user.Id, user.Tenant, address), Token);
        }
    }

    /// <summary>Returns the names of the tables that this use has to read.</summary>
    public async Task<string[]> ListReadsAsync(Func<Task> use)
    {
        var before = Cache.Tables.ToDictionary(table => table, table => table.Reads);
        await use();
        return [.. before.Where(one => one.Key.Reads != one.Value).Select(one => one.Key.Name)];
    }

    /// <summary>Describes each cached value that a fresh node would read differently.</summary>
    public async Task<List<string>> ListStaleAsync()
    {
        List<string> stale = [];
        foreach (var table in Cache.Tables)
        {
            foreach (var entry in table.List())
            {
                var cached = ValueText.Of(entry.Value);
                var stored = ValueText.Of(await entry.ReadAsync());
                if (cached != stored)
                {
                    var start = Math.Max(cached.AsSpan().CommonPrefixLength(stored) - 30, 0);
                    stale.Add($"Stale in {table.Name}: {entry.Key} has {Cut(cached, start)}, not {Cut(stored, start)}");
                }
            }
        }

        return stale;
    }

    private static string Cut(string text, int start) => string.Concat(text.Skip(start).Take(80));

    private async Task UseAsync(TenantId tenant, SieveOwner scripts)
    {
        await Service<SendingPolicy>().GetAsync(tenant);
        await Service<ProviderClients>().FindAsync(tenant, Token);
        await UseScriptsAsync(scripts);
    }

    private async Task UseScriptsAsync(SieveOwner owner)
    {
        await Service<ScriptCache>().FindActiveAsync(owner, default);
        await Service<ScriptCache>().FindAsync(owner, "main", null);
    }

    private void OnNoticed(ImmutableArray<Notice> notices)
    {
        if (notices[0].Id == Marker.Value)
        {
            _markers.Writer.TryWrite(true);
            return;
        }

        Cache.Apply(notices.RemoveAll(notice => notice.Kind == Lost));
    }
}
