using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>The users of a run, numbered from 0. User n belongs to tenant n modulo the number of tenants.</summary>
internal sealed class Population
{
    private readonly byte[][] _addresses;
    private readonly byte[][] _passwords;

    /// <summary>The part's users, by tenant number. Index 0 holds those of all tenants.</summary>
    private readonly List<int>[] _own;

    /// <param name="secret">The key from which passwords are derived if the plan does not set them.</param>
    public Population(UserPlan plan, string secret, RunPart? part = null)
    {
        Plan = plan;
        Secret = secret;
        _addresses = new byte[plan.Count][];
        _passwords = new byte[plan.Count][];
        _own = [.. Enumerable.Range(0, plan.Tenants + 1).Select(_ => new List<int>())];
        for (var user = 0; user < plan.Count; user++)
        {
            if (IsIn(part ?? RunPart.Whole, user))
            {
                _own[0].Add(user);
                _own[(user % plan.Tenants) + 1].Add(user);
            }

            var number = (user / plan.Tenants) + 1;
            _addresses[user] = Encoding.ASCII.GetBytes($"{Fill(plan.Name, number)}@{DomainOf(user % plan.Tenants)}");
            _passwords[user] = Encoding.ASCII.GetBytes(plan.Password is { } given
                ? Fill(given, number)
                : Convert.ToHexStringLower(
                    HMACSHA256.HashData(Encoding.ASCII.GetBytes(secret), _addresses[user]).AsSpan(0, 12)));
        }
    }

    public UserPlan Plan { get; }

    public string Secret { get; }

    public int Count => _addresses.Length;

    /// <summary>The users of this generator's part. No other part uses them.</summary>
    public IReadOnlyList<int> Own => _own[0];

    /// <summary>Deals the users out to the parts tenant by tenant, so that each part has its share of each.</summary>
    public bool IsIn(RunPart part, int user)
    {
        var tenant = user % Plan.Tenants;
        var inEarlierTenants = (Plan.Count / Plan.Tenants * tenant) + Math.Min(tenant, Plan.Count % Plan.Tenants);
        return (inEarlierTenants + (user / Plan.Tenants)) % part.Count == part.Index;
    }

    public ReadOnlySpan<byte> Address(int user) => _addresses[user];

    public ReadOnlySpan<byte> Password(int user) => _passwords[user];

    public string AddressText(int user) => Encoding.ASCII.GetString(_addresses[user]);

    public string PasswordText(int user) => Encoding.ASCII.GetString(_passwords[user]);

    /// <param name="tenant">The tenant's index, starting at 0.</param>
    public string DomainOf(int tenant) => Fill(Plan.Domain, tenant + 1);

    /// <param name="tenant">The tenant's number, starting at 1; 0 picks a user from any tenant.</param>
    public int Draw(Random random, int tenant) => InTurn(random.Next(_own[tenant].Count), tenant);

    /// <summary>Like <see cref="Draw"/>, but consecutive turns go through all the users in order.</summary>
    public int InTurn(int turn, int tenant) => _own[tenant][turn % _own[tenant].Count];

    private static string Fill(string pattern, int number) =>
        string.Format(CultureInfo.InvariantCulture, pattern, number);
}
