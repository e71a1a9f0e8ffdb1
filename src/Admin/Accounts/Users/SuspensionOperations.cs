using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Accounts.Users;

/// <summary>Suspends and resumes users. Each party has its own suspension; see <see cref="Suspensions"/>.</summary>
internal sealed class SuspensionOperations(CallerDirectory lookup, SuspensionStore store)
{
    /// <summary>Joins the names of <see cref="Suspension.SuspendedBy"/> for a sentence.</summary>
    public static string Describe(IEnumerable<string> parties) => string.Join(" and ", parties.Select(
        static name => name switch
        {
            "provider" => "the identity provider (SCIM)",
            "unrecorded" => "the tenant or its provider",
            _ => $"the {name}",
        }));

    /// <summary>Returns the user's own state. <see cref="UserView.Suspended"/> includes that of the tenant.</summary>
    public Task<Outcome<Suspension>> FindAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancel).RunAsync<Suspension>(async user =>
        {
            var holders = await store.FindAsync(user, cancel);
            if (holders == Party.None)
            {
                return new Suspension(false);
            }

            return new Suspension(true) { SuspendedBy = NamesOf(holders) };
        });

    public async Task<Refusal?> SetAsync(Caller caller, string address, Suspension wanted, CancellationToken cancel)
    {
        if (wanted is { Party: null, Suspended: false })
        {
            return await ChangeAsync(caller, address, null, isSuspended: false, cancel);
        }

        var party = wanted.Party is null ? caller.Party : ParseParty(wanted.Party);
        var permission = party == caller.Party ? Permission.ChangeTenant : Permission.ChangeHost;
        if (caller.Require(permission) is { } denied)
        {
            return denied;
        }

        var canSuspend = party is Party.Host or Party.Tenant;
        if (party == Party.None || (wanted.Suspended && !canSuspend))
        {
            return Refusal.Invalid("The party", "Use host or tenant. To resume, directory and provider work too.");
        }

        return await SetOwnAsync(caller, address, party, wanted.Suspended, cancel);
    }

    /// <summary>Changes the value of a party for which the caller acts, and no other.</summary>
    public Task<Refusal?> SetOwnAsync(
        Caller caller, string address, Party party, bool isSuspended, CancellationToken cancel) =>
        ChangeAsync(caller, address, party, isSuspended, cancel);

    /// <summary>Returns <see cref="Party.None"/> for an unknown name.</summary>
    private static Party ParseParty(string name) => Array.Find(Enum.GetValues<Party>(), one => one.Name() == name);

    private static string[] NamesOf(Party parties) => Array.ConvertAll(parties.Each(), Parties.Name);

    /// <param name="party">Null lifts all that the caller can, and is refused if that is nothing.</param>
    private Task<Refusal?> ChangeAsync(
        Caller caller, string address, Party? party, bool isSuspended, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancel).RunAsync(async user =>
        {
            if (isSuspended && caller.RequireOther(user) is { } own)
            {
                return own;
            }

            Party Apply(Party old) =>
                party is { } one ? Suspensions.Set(old, one, isSuspended) : Suspensions.Resume(old, caller.Party);

            using var audit = caller.Audit(isSuspended ? "user.suspend" : "user.resume", user);
            if (await store.ChangeAsync(user, Apply, audit, cancel) is not var (before, after))
            {
                return Refusal.NotFound("user", address);
            }

            if (!isSuspended && after != Party.None)
            {
                var stays = $"{user.Address} stays suspended by {Describe(NamesOf(after))}.";
                if (party is null && before == after)
                {
                    return RefuseResume(user.Address, after, stays);
                }

                caller.Warn(stays);
            }

            var lifted = before & ~after;
            var expected = (party ?? caller.Party) | Party.Unrecorded;
            WarnOfLifted(caller, user.Address, lifted & ~expected);
            return null;
        });

    private static Refusal RefuseResume(string address, Party holders, string stays)
    {
        if (Suspensions.InForce(holders) == Party.Host)
        {
            return Refusal.Forbidden($"The host has suspended {address}, so only the host can resume this user.");
        }

        return Refusal.Conflict("Another party has suspended the user", $"{stays} Activate the user there.");
    }

    private static void WarnOfLifted(Caller caller, string address, Party others)
    {
        if (others == Party.None)
        {
            return;
        }

        var warning = $"This has lifted the suspension of {address} by {Describe(NamesOf(others))}.";
        if (others.HasFlag(Party.Directory))
        {
            warning += " The next sync may suspend the user again.";
        }

        caller.Warn(warning);
    }
}
