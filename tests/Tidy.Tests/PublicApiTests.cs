using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>A program written against a released version must work with every later one.</summary>
public sealed class PublicApiTests
{
    /// <summary>The members of each released type, by its assembly-qualified name.</summary>
    private static readonly Dictionary<string, HashSet<string>> Released = ReadReleased();

    /// <summary>The runtime looks a type up in the same way, so a moved type needs a TypeForwardedTo.</summary>
    [Fact]
    public void Every_released_type_is_found_in_the_assembly_that_released_it() =>
        Offences.None(Released.Keys.Where(name => Type.GetType(name) is not { IsVisible: true }));

    [Fact]
    public void Every_released_member_keeps_its_signature() =>
        Offences.None(
            from type in ReleasedTypes()
            from member in type.Members.Except(PublicApi.Describe(type.Type))
            select $"{type.Type}: {member}");

    [Fact]
    public void No_released_type_gains_an_abstract_or_required_member() =>
        Offences.None(
            from type in ReleasedTypes()
            from member in PublicApi.Describe(type.Type).Except(type.Members)
            where PublicApi.BreaksWhenAdded(member)
            select $"{type.Type}: {member}");

    /// <summary>
    /// Obsolete types are restored from earlier releases. Generated wire messages and Razor components must be public.
    /// </summary>
    [Fact]
    public void New_types_are_internal() =>
        Offences.None(Product.Assemblies.SelectMany(assembly => assembly.GetExportedTypes())
            .Except(ReleasedTypes().Select(type => type.Type))
            .Where(type => !type.IsDefined(typeof(ObsoleteAttribute), inherit: false)
                && !type.Name.Contains('<', StringComparison.Ordinal)
                && !Product.IsComponent(type)
                && type.Namespace != "MailCluster.Actors.Cluster.Wire")
            .Select(type => type.FullName));

    private static IEnumerable<(Type Type, HashSet<string> Members)> ReleasedTypes() =>
        from entry in Released
        let type = Type.GetType(entry.Key)
        where type is not null
        select (type, entry.Value);

    private static Dictionary<string, HashSet<string>> ReadReleased()
    {
        Dictionary<string, HashSet<string>> types = [];
        HashSet<string> members = [];
        foreach (string line in Repository.Lines("tests/Tidy.Tests/released-api.txt").Where(line => line[0] != '#'))
        {
            if (line[0] == ' ')
            {
                members.Add(line.Trim());
            }
            else
            {
                types.Add(line, members = []);
            }
        }

        return types;
    }
}
