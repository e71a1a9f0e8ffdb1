using System.CommandLine;

namespace MailCluster.Admin.Commands;

/// <summary>Creates the arguments that the commands of several features take.</summary>
internal static class CommandArguments
{
    public static Argument<string> User() => new("address") { Description = "The user's address" };

    public static Argument<string> Domain() => new("domain") { Description = "The domain, such as example.test" };
}
