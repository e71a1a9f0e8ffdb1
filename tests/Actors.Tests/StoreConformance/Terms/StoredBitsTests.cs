using System.Globalization;
using System.Reflection;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Terms;

public sealed class StoredBitsTests
{
    [Theory]
    [InlineData(typeof(SwitchBits), typeof(UserSwitches))]
    [InlineData(typeof(StateBits), typeof(AccountState))]
    [InlineData(typeof(PartyBits), typeof(Party))]
    [InlineData(typeof(ContainedByValues), typeof(ContainedBy))]
    [InlineData(typeof(MoveStateValues), typeof(MoveState))]
    public void Each_number_for_SQL_equals_the_constant_of_the_same_name(Type forSql, Type original)
    {
        FieldInfo[] fields = forSql.GetFields();

        Assert.NotEmpty(fields);
        Assert.All(fields, field => Assert.Equal(TextOf(original.GetField(field.Name)!), TextOf(field)));
    }

    [Fact]
    public void The_locks_in_SQL_have_the_numbers_of_their_type()
    {
        Assert.Equal(HostLockSql.Locked, $"{HostLock.Locked:D}");
        Assert.Equal(HostLockSql.Terminated, $"{HostLock.Terminated:D}");
    }

    private static string TextOf(FieldInfo constant) =>
        Convert.ToString(constant.GetRawConstantValue(), CultureInfo.InvariantCulture)!;
}
