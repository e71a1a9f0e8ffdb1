using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Accounts.References;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

public sealed class WayInTests
{
    /// <summary>These end with the password, or give no former holder access to the mailbox.</summary>
    private static readonly string[] s_others =
    [
        "password", "session", "invitation", "master", "member", "received-share", "group", "reply", "grant", "sender",
        "sending", "switch", "suspension", "containment", "scim",
    ];

    [Fact]
    public void Each_feature_that_a_handover_of_a_mailbox_names_is_a_way_in_or_known_not_to_be()
    {
        var named = Features.All.SelectMany(static feature => feature.Conversion?.Rules ?? [])
            .Select(static rule => rule.Kind.Kind);

        Assert.Empty(named.Except(WayIn.OfUser.Select(static way => way.Kind)).Except(s_others));
    }
}
