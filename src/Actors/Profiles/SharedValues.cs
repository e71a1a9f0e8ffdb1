using System.Diagnostics.CodeAnalysis;

namespace MailCluster.Actors.Profiles;

/// <summary>
/// Lets profiles share equal immutable values, such as the name and the limits of their domain. Unlike
/// <see cref="string.Intern"/>, it has a fixed size: a value replaces the one that had its slot.
/// </summary>
internal static class SharedValues
{
    private const int Slots = 65_521;

    private static readonly object?[] Recent = new object?[Slots];

    [return: NotNullIfNotNull(nameof(value))]
    public static T? Of<T>(T? value)
        where T : class, IEquatable<T>
    {
        if (value is null)
        {
            return null;
        }

        ref var slot = ref Recent[(uint)value.GetHashCode() % Slots];
        if (Volatile.Read(ref slot) is T known && known.Equals(value))
        {
            return known;
        }

        Volatile.Write(ref slot, value);
        return value;
    }
}
