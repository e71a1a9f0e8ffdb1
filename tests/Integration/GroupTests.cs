using System.Reflection;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>./test.sh selects these tests by their Group trait, so a class without one would never run.</summary>
[Trait("Group", "quick")]
public sealed class GroupTests
{
    [Fact]
    public void Every_test_class_is_in_one_group_that_test_sh_runs()
    {
        string[] groups =
        [
            "quick",
            .. Tool.Run(Path.Combine(Programs.Root, "test.sh"), "--list-groups")
                .Split('\n', StringSplitOptions.RemoveEmptyEntries).Except(["seeds", "fuzz", "kubernetes"]),
        ];
        Type[] classes = [.. typeof(GroupTests).Assembly.GetTypes()
            .Where(type => type.GetMethods().Any(method => method.IsDefined(typeof(FactAttribute))))];

        Assert.Empty(classes.Where(type => GroupsOf(type) is not [var group] || !groups.Contains(group))
            .Select(type => $"{type.Name} needs [Trait(\"Group\", ...)] with one of: {string.Join(", ", groups)}"));
        Assert.Equal(groups.Order(), classes.SelectMany(GroupsOf).Distinct().Order());
    }

    private static string[] GroupsOf(Type type) =>
        [.. type.GetCustomAttributes<TraitAttribute>().Where(trait => trait.Name == "Group")
            .Select(trait => trait.Value)];
}
