using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Checks that no feature keeps a cache of settings beside the profiles.</summary>
public sealed partial class NoticeSubscriberTests
{
    /// <summary>These pass notices on, also to the released types that work without a node.</summary>
    private static readonly string[] Wiring =
    [
        "PostgresSqlEngine", "ProfileServices", "ReleasedEvents", "DirectoryStore", "TwoFormDirectory",
        "AccountDirectory", "MailboxQuotas",
    ];

    /// <summary>These start work after a change.</summary>
    private static readonly string[] Workers = ["JobServices", "LoginWatch", "PushSender", "StateWatches"];

    /// <summary>These keep one fact about the host for a greeting, which cannot wait for a read.</summary>
    private static readonly string[] Greetings = ["DoorUse", "ProviderUse", "ShortestRetention", "UsersWithoutKeys"];

    [Fact]
    public void Only_the_listed_files_subscribe_to_changes_of_settings()
    {
        IEnumerable<string?> found = Repository.CodeUnder("src/")
            .Where(file => !file.Contains("/Cluster/", StringComparison.Ordinal))
            .Where(file => Subscription().IsMatch(Repository.Read(file)))
            .Select(Path.GetFileNameWithoutExtension);

        Assert.Equal(Wiring.Concat(Workers).Concat(Greetings).Order(), found.Order());
    }

    [GeneratedRegex(@"(\.Noticed|(store|directory|quotas)\.Changed) \+=", RegexOptions.IgnoreCase)]
    private static partial Regex Subscription();
}
