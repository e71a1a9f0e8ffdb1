using System.Globalization;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.SendingLimits;
using MailCluster.Admin.Terms.Switches;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Plans;

/// <summary>Parses and writes the values of a plan.</summary>
internal static class PlanText
{
    public const string None = "none";
    public const string Inherit = "inherit";

    public const string FieldDescription = "The name of a plan, or none. Only the host sets it. If omitted, it stays";

    public static readonly SendingSetting[] Settings = [.. SendingSetting.All.Where(static one => one.IsForPlans)];

    /// <summary>Returns the stored form of a name, or null for "none".</summary>
    public static string? NameOf(string text) => text.Trim().ToLowerInvariant() is var name and not None ? name : null;

    /// <summary>Writes a size of a <see cref="PlanView"/> for people.</summary>
    public static string? Size(string? bytes, Func<long, string> write) =>
        long.TryParse(bytes, CultureInfo.InvariantCulture, out var octets) ? write(octets) : bytes;

    public static PlanView View(ServicePlan plan) => new(
        plan.Name, Text(plan.Values.Tenant.Users), Text(plan.Values.Tenant.Domains), Text(plan.Values.Tenant.Octets),
        Text(plan.Values.MailboxOctets), plan.Sending, Names(plan.Values.Off), Names(plan.Values.On), plan.Tenants,
        plan.Users);

    /// <summary>Returns the plan with the values that the request names.</summary>
    public static Outcome<ServicePlan> Apply(ServicePlan plan, PlanDefinition asked)
    {
        var old = plan.Values;
        var limits = old.Tenant;
        var (each, sending) = (old.MailboxOctets, new Dictionary<string, string>(plan.Sending));
        string[] named = [.. asked.Off ?? [], .. asked.On ?? []];
        var refusal = Apply(ref limits, asked) is { } invalid ? invalid
            : asked.MailboxStorage is { } size && !LimitText.TryStorage(size, out each)
                ? Refusal.Invalid("The mailbox storage", $"{LimitText.SizeForms}, none or inherit is expected.")
            : Names(Bits(named)).Length != named.Length
                ? Refusal.Invalid(
                    "The list of switches", $"Name each at most once: {string.Join(", ", Names(UserSwitches.All))}.")
            : Apply(sending, asked.Sending);
        if (refusal is not null)
        {
            return refusal;
        }

        var values = new PlanValues(
            WithoutNone(limits), each,
            asked.Off is null ? old.Off & ~Bits(named) : Bits(asked.Off),
            asked.On is null ? old.On & ~Bits(named) : Bits(asked.On));
        return new ServicePlan(plan.Name, values, sending);
    }

    /// <summary>Changes the limits of a whole tenant that the request names.</summary>
    public static Refusal? Apply(ref TenantLimits limits, PlanDefinition asked)
    {
        long? users = limits.Users, domains = limits.Domains, total = limits.Octets;
        var refusal = asked.TotalStorage is { } size && !LimitText.TryStorage(size, out total)
                ? Refusal.Invalid("The total storage", $"{LimitText.SizeForms}, or none, is expected.")
            : Count("users", asked.MaxUsers, ref users) ?? Count("domains", asked.MaxDomains, ref domains);
        limits = new(total, (int?)users, (int?)domains);
        return refusal;

        static Refusal? Count(string what, string? text, ref long? value) =>
            text is null || LimitText.TryNumber(text, int.MaxValue, out value) ? null
            : Refusal.Invalid($"The number of {what}", $"Use a number from 1 to {int.MaxValue}, or none.");
    }

    public static TenantLimits WithoutNone(TenantLimits limits) =>
        new(Limit(limits.Octets), (int?)Limit(limits.Users), (int?)Limit(limits.Domains));

    private static Refusal? Apply(Dictionary<string, string> sending, SendingChange? asked)
    {
        foreach (var (setting, text) in asked?.Given() ?? [])
        {
            if (!setting.IsForPlans || !setting.TryParse(text, out var value))
            {
                return Refusal.Invalid(
                    $"The value of {setting.Name}",
                    setting.IsForPlans ? $"Use {setting.Forms()}." : "A plan holds only a tenant's pools and limits.");
            }

            _ = sending.Remove(setting.Name);
            if (value is not null)
            {
                sending[setting.Name] = value;
            }
        }

        return null;
    }

    private static long? Limit(long? value) => value == MailboxLimits.None ? null : value;

    public static string? Text(long? value) =>
        value == MailboxLimits.None ? None : value?.ToString(CultureInfo.InvariantCulture);

    private static string[] Names(UserSwitches bits) =>
        [.. NamedSwitch.All.Where(one => bits.HasFlag(one.Bit)).Select(static one => one.Name)];

    private static UserSwitches Bits(IReadOnlyList<string> names) => NamedSwitch.All
        .Where(one => names.Contains(one.Name)).Aggregate(UserSwitches.None, static (bits, one) => bits | one.Bit);
}
