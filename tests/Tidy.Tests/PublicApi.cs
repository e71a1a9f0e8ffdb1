using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace MailCluster.Tidy.Tests;

/// <summary>Describes public types as text, one line for each thing that another program can depend on.</summary>
internal static class PublicApi
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
        | BindingFlags.Static | BindingFlags.DeclaredOnly;

    /// <summary>Describes the type's kind, its base types, and its public and protected members.</summary>
    public static IEnumerable<string> Describe(Type type) =>
        ((string[])
        [
            Kind(type),
            .. Parents(type).Select(parent => $"is {Name(parent)}"),
            .. type.GetMembers(Declared).Select(Describe).OfType<string>(),
        ]).Distinct().Order(StringComparer.Ordinal);

    /// <summary>Whether adding this member breaks code that implements or constructs the type.</summary>
    public static bool BreaksWhenAdded(string member) =>
        member.StartsWith("abstract ", StringComparison.Ordinal)
        || member.StartsWith("required ", StringComparison.Ordinal);

    private static string Kind(Type type) =>
        type.IsEnum ? $"enum of {Name(type.GetEnumUnderlyingType())}"
        : type.IsInterface ? "interface"
        : type.IsValueType ? "struct"
        : type.IsAbstract ? type.IsSealed ? "static class" : "class, abstract"
        : type.IsSealed ? "class, sealed"
        : "class";

    private static IEnumerable<Type> Parents(Type type) => type.IsEnum
        ? []
        : type.GetInterfaces().Append(type.BaseType).OfType<Type>()
            .Where(parent => parent.IsVisible && parent != typeof(object) && parent != typeof(ValueType));

    private static string? Describe(MemberInfo member) => member switch
    {
        FieldInfo { IsSpecialName: false } field when field.IsPublic || field.IsFamily => Describe(field),
        PropertyInfo property when property.IsDefined(typeof(RequiredMemberAttribute)) => $"required {property.Name}",
        MethodBase method when (method.IsPublic || method.IsFamily) && !IsRecordBoilerplate(method) => Describe(method),
        _ => null,
    };

    /// <summary>
    /// Enum values are stored and sent, so they are part of the API. Other constants are mostly limits.
    /// </summary>
    private static string Describe(FieldInfo field) => field.DeclaringType!.IsEnum
        ? string.Create(CultureInfo.InvariantCulture, $"{field.Name} = {field.GetRawConstantValue()}")
        : $"{(field.IsLiteral ? "const " : field.IsStatic ? "static " : "")}{Name(field.FieldType)} {field.Name}";

    private static string Describe(MethodBase method)
    {
        string modifier = method.IsAbstract ? "abstract " : method.IsStatic ? "static " : "";
        string result = method is MethodInfo { ReturnType: var type } ? $"{Name(type)} " : "";
        var parameters = method.GetParameters().Select(
            parameter => $"{Name(parameter.ParameterType)} {parameter.Name}{(parameter.IsOptional ? "?" : "")}");
        return $"{modifier}{result}{method.Name}({string.Join(", ", parameters)})";
    }

    /// <summary>Every record has these, and "is IEquatable" already shows that a type is one.</summary>
    private static bool IsRecordBoilerplate(MethodBase method) =>
        method.IsDefined(typeof(CompilerGeneratedAttribute))
        && method.Name is "Equals" or "GetHashCode" or "ToString" or "PrintMembers" or "<Clone>$"
            or "op_Equality" or "op_Inequality" or "get_EqualityContract";

    private static string Name(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(Name))}>"
        : type.IsByRef ? $"ref {Name(type.GetElementType()!)}"
        : type.IsArray ? $"{Name(type.GetElementType()!)}[]"
        : type.Name;
}
