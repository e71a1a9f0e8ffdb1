namespace MailCluster.Integration.MailModel;

/// <summary>The last round of traffic. One tenant's MX is elsewhere, and a tenant or a user is locked.</summary>
internal sealed record CustomerRound(ModelTenant Departed, ModelUser[] Locked)
{
    /// <summary>Null if only one user is locked.</summary>
    public ModelTenant? LockedTenant => Locked.Length > 1 ? Locked[0].Tenant : null;

    /// <summary>The routing of the tenant's main domain: auto, gateway or remote.</summary>
    public string Routing { get; init; } = "auto";

    public List<ModelMessage> Messages { get; } = [];

    /// <summary>All mail that was sent or stored before the lock was lifted.</summary>
    public List<SeenMail> DuringLock { get; } = [];

    /// <summary>All mail that was sent or stored in the end.</summary>
    public List<SeenMail> AfterLock { get; } = [];

    public static CustomerRound Generate(ModelHost host, Random random)
    {
        const int FirstNumber = 100;
        ModelTenant late = random.Pick(host.Tenants);
        CustomerRound round = new(random.Pick(host.Tenants), random.Chance(60) ? [.. late.Users] : [late.Users[0]]);

        // A locked tenant's gateway acts as auto.
        string[] routings = ["auto", round.Departed == round.LockedTenant ? "auto" : "gateway", "remote"];
        round = round with { Routing = routings[host.Seed / ModelRun.SeedsPerCustomerRound % routings.Length] };
        ModelUser[] senders = [.. host.Tenants.Select(tenant => tenant.Users[0]).Except(round.Locked)];
        foreach (ModelTenant to in (ModelTenant[])[late, late, round.Departed, round.Departed, .. host.Tenants])
        {
            ModelClient client = random.Pick(Enum.GetValues<ModelClient>());
            ModelUser? user = client == ModelClient.User ? random.Pick(senders) : null;
            string sender = user?.Address ?? $"x.s{host.Seed}.last@pass.test";
            round.Messages.Add(new(host, FirstNumber + round.Messages.Count, isSecondRound: false)
            {
                Client = client,
                User = user,
                IsFromGateway = round.Routing == "gateway" && to == round.Departed,
                Sender = sender,
                From = sender,
                Recipients = [$"{random.Pick(["ann", "bob", "info"])}@{to.Domain}"],
            });
        }

        return round;
    }
}
