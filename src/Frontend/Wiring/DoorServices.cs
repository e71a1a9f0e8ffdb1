using System.Globalization;
using MailCluster.Admin.Migration.Doors;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Doors;
using MailCluster.Remote.Doors;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers what passes logins on to old servers.</summary>
internal static class DoorServices
{
    public static void AddDoors(this IServiceCollection services)
    {
        services.AddSingleton<DoorUse>().AddSingleton<DoorRoutes>().AddSingleton<DoorMetrics>();
        services.AddSingleton<DoorClient>().AddSingleton<DoorLoad>().AddSingleton<DoorLogins>();
        services.AddSingleton<Func<DoorLogins>>(static node => node.GetRequiredService<DoorLogins>);
        services.AddSingleton<DoorPasswords>().AddSingleton<DoorDependencies>();
        services.AddKeyedSingleton<INodeAnswerer, PassedSessionCount>(UserDoorInfo.Question);
    }
}

/// <inheritdoc cref="UserDoorInfo.Question"/>
internal sealed class PassedSessionCount(DoorLoad load) : INodeAnswerer
{
    public string Answer(string argument) =>
        load.CountOf(new(long.Parse(argument, CultureInfo.InvariantCulture))).ToString(CultureInfo.InvariantCulture);
}
