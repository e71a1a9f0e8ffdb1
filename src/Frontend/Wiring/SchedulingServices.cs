using System.Runtime.CompilerServices;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Scheduling;
using MailCluster.Calendars.Scheduling;
using MailCluster.Intake;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the sending and receiving of invitations. Nothing here loads the calendar libraries.</summary>
internal static class SchedulingServices
{
    public static void AddScheduling(this IServiceCollection services)
    {
        services.AddSingleton<CalendarUsers>();
        services.AddSingleton<IAliasLookup, AliasLookup>().AddSingleton<ICollectionMailer, CollectionMailer>();
        services.AddSingleton(CreateReceiver);
        services.AddSingleton<Func<IInvitationReceiver>>(provider => provider.GetRequiredService<IInvitationReceiver>);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static IInvitationReceiver CreateReceiver(IServiceProvider provider) =>
        ActivatorUtilities.CreateInstance<InvitationReceiver>(provider);
}
