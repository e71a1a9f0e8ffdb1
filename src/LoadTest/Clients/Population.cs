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

    /// <param name="secret">The key from which passwords are derived if the plan does not set them.</param>
    public Population(UserPlan plan, string secret)
    {
        Plan = plan;
        Secret = secret;
        _addresses = new byte[plan.Count][];
        _passwords = new byte[plan.Count][];
        for (var user = 0; user < plan.Count; user++)
        {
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

    public ReadOnlySpan<byte> Address(int user) => _addresses[user];

    public ReadOnlySpan<byte> Password(int user) => _passwords[user];

    public string AddressText(int user) => Encoding.ASCII.GetString(_addresses[user]);

    public string PasswordText(int user) => Encoding.ASCII.GetString(_passwords[user]);

    /// <param name="tenant">The tenant's index, starting at 0.</param>
    public string DomainOf(int tenant) => Fill(Plan.Domain, tenant + 1);

    /// <param name="tenant">The tenant's number, starting at 1; 0 picks a user from any tenant.</param>
    public int Draw(Random random, int tenant) => InTurn(random.Next(CountOf(tenant)), tenant);

    /// <summary>Like <see cref="Draw"/>, but consecutive turns go through all the users in order.</summary>
    public int InTurn(int turn, int tenant) =>
        tenant == 0 ? turn % Count : (turn % CountOf(tenant) * Plan.Tenants) + tenant - 1;

    private int CountOf(int tenant) => tenant == 0 ? Count : (Count - tenant + Plan.Tenants) / Plan.Tenants;

    private static string Fill(string pattern, int number) =>
        string.Format(CultureInfo.InvariantCulture, pattern, number);
}
