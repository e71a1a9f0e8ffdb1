using System.Collections;
using System.Reflection;

namespace MailCluster.Frontend.Tests.Profiles;

/// <summary>Prints a value with its private fields, so that a new field is compared without further code.</summary>
internal static class ValueText
{
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    public static string Of(object? value)
    {
        if (value is null or string or Enum)
        {
            return $"{value ?? "null"}";
        }

        var type = value.GetType();
        var isOurs = type.FullName!.StartsWith("MailCluster", StringComparison.Ordinal);
        if (isOurs || type is { IsValueType: true, IsGenericType: true })
        {
            var fields = type.GetFields(Fields).Select(field => $"{NameOf(field)}={Of(field.GetValue(value))}");
            return $"({string.Join(' ', fields)})";
        }

        return value is IEnumerable items ? $"[{string.Join(',', items.Cast<object>().Select(Of))}]" : $"{value}";
    }

    private static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];
}
