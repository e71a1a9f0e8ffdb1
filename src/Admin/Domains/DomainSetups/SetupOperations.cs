using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Admin.Domains.DomainClaims;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Remote.Signing;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DomainSetups;

/// <summary>Shows how far the setup of one domain has come, from its order to its first message.</summary>
internal sealed class SetupOperations(
    CallerDirectory lookup, DomainClaimOperations claims, DomainRecordOperations records, DomainSetupStore store,
    SetupProgress progress, ArrivalRecorder arrivals, MailHosts hosts, TimeProvider time)
{
    /// <summary>The check makes some dozens of lookups, and a customer's name server may answer none of them.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Includes the DNS check, and so creates and activates DKIM keys as that does.</summary>
    /// <param name="tenant">The host must name it if several tenants claim the domain.</param>
    public async Task<Outcome<DomainSetupView>> CheckAsync(
        Caller caller, string name, string? tenant, CancellationToken cancel)
    {
        if (caller.Require(Permission.ReadTenant) is { } denied)
        {
            return denied;
        }

        if (await claims.FindActiveAsync(caller, name, tenant, cancel) is { } domain)
        {
            return await CheckActiveAsync(caller, domain, cancel);
        }

        var claim = await claims.FindAsync(caller, name, tenant, cancel);
        if (claim.IsRefused)
        {
            return claim.Refusal.Kind == RefusalKind.NotFound ? Refusal.NotFound("domain", name) : claim.Refusal;
        }

        return new DomainSetupView(claim.Value.Name, claim.Value.Tenant, SetupSteps.Proof, SetupSteps.OfPendingDomain)
        {
            Pending = claim.Value,
            MailHosts = hosts.Names,
        };
    }

    /// <summary>Only the customer knows whether all old mail is here, or whether there is any.</summary>
    public Task<Refusal?> SetOldMailAsync(Caller caller, string name, string state, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ChangeTenant, name, cancel).RunAsync(async domain =>
        {
            SetupFacts? choice = state switch
            {
                StepState.Open => SetupFacts.None,
                StepState.Done => SetupFacts.OldMailCopied,
                StepState.Skipped => SetupFacts.OldMailSkipped,
                _ => null,
            };
            if (choice is null)
            {
                return Refusal.Invalid("The state", $"Use {StepState.Forms}.");
            }

            using var audit = caller.Audit("domain.setup", domain).Set("oldMail", null, state);
            await store.SetOldMailAsync(domain.Id, choice.Value, cancel);
            return null;
        });

    private async Task<Outcome<DomainSetupView>> CheckActiveAsync(
        Caller caller, DomainRecord domain, CancellationToken cancel)
    {
        var found = await CheckRecordsAsync(caller, domain, cancel);
        await arrivals.FlushAsync();
        if (await store.FindAsync(domain.Id, cancel) is not { } stored)
        {
            return Refusal.NotFound("domain", domain.Name);
        }

        var required = found.Where(static record => !record.Optional)
            .Select(static record => (record.Purpose, Enum.Parse<RecordState>(record.State, ignoreCase: true)));
        var isSendingPublished = found.Count == 0 ? null : SetupSteps.IsSendingPublished(required);
        var setup = await progress.SaveAsync(stored, isSendingPublished, cancel);
        return new DomainSetupView(setup.Name, setup.TenantName, SetupSteps.NextOf(setup), SetupSteps.Of(setup))
        {
            Users = setup.Users,
            Messages = setup.Messages,
            MailHosts = hosts.Names,
            MxLeadsHere = setup.IsMxRight,
            Records = found,
        };
    }

    /// <summary>Returns no records if DNS does not answer in time.</summary>
    private async Task<IReadOnlyList<DomainRecordView>> CheckRecordsAsync(
        Caller caller, DomainRecord domain, CancellationToken cancel)
    {
        using var deadline = new CancellationTokenSource(CheckTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancel);
        try
        {
            return (await records.CheckAsync(caller, domain.Name, either.Token)).Value?.Records ?? [];
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return [];
        }
    }
}
