using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

public sealed partial class NamingTests
{
    /// <summary>Words that say nothing about what a type is for (CONTRIBUTING.md).</summary>
    private static readonly HashSet<string> Empty = ["Helper", "Helpers", "Util", "Utils", "Utility", "Common"];

    [Fact]
    public void No_type_name_ends_in_a_vague_word() =>
        Offences.None(OwnTypes().Where(type => Empty.Contains(LastWord(type.Name))).Select(type => type.FullName));

    [Fact]
    public void No_file_or_folder_has_a_vague_name() =>
        Offences.None(Repository.Code
            .SelectMany(file => file.Split('/'))
            .Select(part => part.Replace(".cs", "", StringComparison.Ordinal))
            .Distinct()
            .Where(Empty.Contains)
            .Concat(Repository.Code.Where(file => Path.GetFileName(file) is "Class1.cs" or "UnitTest1.cs")));

    [Fact]
    public void Types_are_sealed_static_or_meant_to_be_derived_from() =>
        Offences.None(OwnTypes()
            .Where(type => type is { IsClass: true, IsSealed: false, IsAbstract: false } && !Product.IsComponent(type))
            .Where(type => !OwnTypes().Any(other => IsDerivedFrom(other, type)))
            .Select(type => type.FullName));

    private static IEnumerable<Type> OwnTypes() =>
        Product.Assemblies.SelectMany(assembly => assembly.GetTypes())
            .Where(type => type.Namespace?.StartsWith("MailCluster", StringComparison.Ordinal) == true)
            .Where(type => !type.Name.Contains('<', StringComparison.Ordinal)
                && !type.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false)
                && !type.IsDefined(typeof(System.CodeDom.Compiler.GeneratedCodeAttribute), inherit: false));

    private static bool IsDerivedFrom(Type type, Type parent) =>
        type.BaseType is { } direct
            && (direct == parent || (direct.IsGenericType && direct.GetGenericTypeDefinition() == parent));

    private static string LastWord(string name) =>
        Words().Matches(name.Split('`')[0]).LastOrDefault()?.Value ?? name;

    [GeneratedRegex("[A-Z][a-z0-9]*")]
    private static partial Regex Words();
}
