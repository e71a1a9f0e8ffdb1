using MailCluster.Actors.Accounts;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Calendars.Scheduling;
using MailCluster.Intake;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Dav;

/// <summary>The node's services that requests use.</summary>
internal sealed record DavServices(
    ICollectionStore Store, CollectionChanges Changes, AccountDirectory Directory, DirectorySearch Search,
    MailboxQuotas Quotas, IResourceShortage Shortage, CalendarScheduler Scheduler, CalendarUsers Users,
    BusyTimes BusyTimes, CollectionAccess Access, SharedCalendarWriter SharedCalendars, TenantBookStore TenantBooks,
    TimeProvider Time);
