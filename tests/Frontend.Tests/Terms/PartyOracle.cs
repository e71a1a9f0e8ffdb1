namespace MailCluster.Frontend.Tests.Terms;

/// <summary>
/// The rules of docs/access.md and docs/sending.md for one tenant with one domain, without any code of the product. A
/// place is "tenant", "domain" or a user. A switch is 1 for on and 0 for off. A plan is a place of the party "plan".
/// </summary>
internal sealed class PartyOracle
{
    public const long Unlimited = long.MaxValue;

    /// <summary>The sending limits that a user can have, with their options and the host's defaults.</summary>
    public static readonly (string Name, string Option, long Default)[] SendingLimits =
    [
        ("userRecipientsPerHour", "--user-per-hour", 500), ("forwardRecipientsPerDay", "--forward-per-day", 20_000),
    ];

    private readonly Dictionary<(string Who, string Place, string What), long?> _values = [];
    private readonly HashSet<(string Who, string User)> _suspensions = [];

    /// <summary>The tenant's retention times that a shorter default has left in force, by place.</summary>
    private readonly Dictionary<string, long> _kept = [];

    /// <summary>The plan of the tenant and of each user.</summary>
    public Dictionary<string, string> Plans { get; } = [];

    public long? this[string who, string place, string what]
    {
        get => _values.GetValueOrDefault((who, place, what));
        set => _values[(who, place, what)] = value;
    }

    public long Of(string who, string place, string what) => this[who, place, what]
        ?? (who != "host" ? null : this["host", "tenant", what] == 0 ? 0 : Planned(place, what))
        ?? (place == "tenant" || (what == "retention" && place != "domain" && this["host", place, what] is not null)
            ? Unlimited : Allowed(who, place == "domain" ? "tenant" : "domain", what));

    public long InForce(string place, string what) =>
        Math.Min(Allowed("host", place, what), Of("tenant", place, what));

    public string[] Suspenders(string user) =>
        [.. _suspensions.Where(one => one.User == user).Select(one => one.Who).Order(StringComparer.Ordinal)];

    /// <summary>A user whom the tenant adds again keeps only the plan, the host's blocks and sending limits.</summary>
    public void Forget(string user, string addedBy)
    {
        var inherits = addedBy != "host";
        _suspensions.RemoveWhere(one => one.User == user && !(inherits && one.Who == "host"));
        _kept.Remove(user);
        if (!inherits)
        {
            Plans.Remove(user);
        }

        var blocks = _values.Keys.Where(
            key => inherits && (IsSendingLimit(key.What) || (key.Who == "host" && _values[key] == 0)));
        _values.Keys.Where(key => key.Place == user).Except(blocks).ToList().ForEach(key => _values.Remove(key));
    }

    public void Suspend(string who, string user, bool isSuspended) =>
        _ = isSuspended ? _suspensions.Add((who, user)) : _suspensions.Remove((who, user));

    /// <summary>Returns false if the request must be refused.</summary>
    public bool Resume(string who, string user) => Suspenders(user) is var all && (all is []
        || (who == "host" ? _suspensions.RemoveWhere(one => one.User == user && one.Who != "provider") > 0
            : !all.Contains("host") && _suspensions.Remove((who, user))));

    /// <summary>Returns false if the request must be refused.</summary>
    /// <param name="isWhole">True for PUT and for a form. They omit what they do not set.</param>
    public bool SetLimit(string who, string place, string what, long? value, bool isWhole)
    {
        var isSame = this[who, place, what] == value;
        var inheritsOwn = this[who, "domain", what] is not null && (what == "storage" || !IsExempt(place));
        var lowersOwn = (this[who, place, what] is not null || inheritsOwn) && value <= Of(who, place, what);
        if (who == "tenant" && (place == "tenant" || (!lowersOwn && value > Of("host", place, what))
            || (isSame && value is null && !isWhole && this["host", place, what] is not null)))
        {
            return false;
        }

        string[] places = ["domain", "ann", "bob"];
        var times = Array.ConvertAll(places, one => InForce(one, "retention"));
        _kept.Remove(place);
        this[who, place, what] = value;
        if (isWhole)
        {
            this[who, place, what == "storage" ? "retention" : "storage"] = null;
        }

        if (who == "host" && !(isWhole && (isSame || value is null)))
        {
            var (own, before) = (this["tenant", place, what], InForce(place, what));
            this["tenant", place, what] = null;
            var exemption = this["tenant", "domain", what] < own ? value : null;
            this["tenant", place, what] = what == "retention" ? InForce(place, what) > before ? exemption : own
                : InForce(place, what) < value ? value : null;
        }

        _kept.Clear();
        foreach (var (one, time) in places.Zip(times))
        {
            if (this["tenant", one, "retention"] is { } own && !IsExempt(one))
            {
                _kept[one] = Math.Min(time, own);
            }
        }

        return true;
    }

    public void SetSwitch(string who, string place, string what, long? value, bool isForm)
    {
        if (isForm && value == this[who, place, what])
        {
            return;
        }

        var plain = place == "tenant" && value == 1 ? null : value;
        this[who, place, what] = who == "host" && Planned(place, what) == 0 ? value : plain;
        if (who == "host" && (value == 1 ? InForce(place, what) == 0 : value is null && !isForm))
        {
            this["tenant", place, what] = plain;
        }
    }

    /// <summary>Unlike with quotas, the host's value for a user hides the tenant's default.</summary>
    public long SendingLimit(string user, string what)
    {
        var tenantsDefault = this["host", user, what] is null ? this["tenant", "tenant", what] : null;
        var ofTenant = this["tenant", user, what] ?? tenantsDefault ?? Unlimited;
        return Math.Min(ofTenant, SendingCeiling(user, what));
    }

    /// <summary>Returns whether the host's value for the user is in force, and above the tenant's default.</summary>
    public bool IsAboveSendingDefault(string user, string what)
    {
        var ofHost = this["host", user, what];
        var isLowered = this["tenant", user, what] <= ofHost;
        return !isLowered && ofHost > this["tenant", "tenant", what];
    }

    /// <summary>Returns false if the request must be refused.</summary>
    /// <param name="isForm">A form sends only the fields that were changed.</param>
    public bool SetSendingLimit(string who, string place, string what, long? value, bool isForm)
    {
        var isSame = this[who, place, what] == value;
        if (isForm && isSame)
        {
            return true;
        }

        if (who == "tenant" && value > SendingCeiling(place, what))
        {
            return false;
        }

        this[who, place, what] = value;
        if (who == "host" && (value is null || !isSame))
        {
            this["tenant", place, what] = null;
        }

        return true;
    }

    private static bool IsSendingLimit(string what) => SendingLimits.Any(limit => limit.Name == what);

    private long SendingCeiling(string place, string what)
    {
        if ((this["host", place, what] ?? Planned(place, what)) is { } own)
        {
            return own;
        }

        if (place != "tenant")
        {
            return SendingCeiling("tenant", what);
        }

        return SendingLimits.Single(limit => limit.Name == what).Default;
    }

    private bool IsExempt(string place) => place != "domain" && this["host", place, "retention"] is not null;

    private long Allowed(string who, string place, string what) =>
        Math.Max(Of(who, place, what), who == "host" && what == "retention" ? _kept.GetValueOrDefault(place) : 0);

    private long? Planned(string place, string what) => this["plan", Plans.GetValueOrDefault(place, "none"), what];
}
