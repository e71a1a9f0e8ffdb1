using System.ComponentModel;
using MailCluster.Shared.Learning;
using static System.FormattableString;

namespace MailCluster.Admin.Filters.Learning;

internal sealed record RescueView(
    [property: Description("The copies that the classifier has filed in the last two to three weeks")] long Filed,
    [property: Description("The filed copies that users have rescued in that time")] long Rescued,
    [property: Description("The score from which mail is junk now")] int Threshold,
    [property: Description("Junk.Classifier.Threshold")] int ConfiguredThreshold,
    [property: Description("Up to 20 tenants whose rescues have raised their own threshold")] string[] RaisedTenants)
{
    public const int TenantsMax = 20;

    public bool IsRaised => Threshold > ConfiguredThreshold || RaisedTenants.Length > 0;

    public string DescribeShare() => Filed + Rescued == 0 ? "no mail was filed lately"
        : Invariant($"{Rescued:N0} of {Filed:N0} filed messages ({100 * new Filings(Filed, Rescued).Share:0.##} %)");

    public string DescribeThreshold() => Invariant($"{Threshold}")
        + (Threshold > ConfiguredThreshold ? Invariant($", raised from {ConfiguredThreshold}") : "")
        + (RaisedTenants.Length > 0 ? $"; raised above that for {string.Join(", ", RaisedTenants)}" : "");

    public string Describe() => $"Rescued from Junk: {DescribeShare()}. The threshold is {DescribeThreshold()}.";
}
