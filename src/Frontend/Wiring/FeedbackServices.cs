using MailCluster.Actors.Feedback;
using MailCluster.Admin.Outbound.Feedback;
using MailCluster.Intake.Inspection;
using MailCluster.Storage.Stores.Outbound.Feedback;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the reading and sending of DMARC and TLS reports, and complaints.</summary>
internal static class FeedbackServices
{
    public static void AddFeedback(this IServiceCollection services, ReportOptions options)
    {
        services.AddSingleton(options).AddSingleton<ReportMetrics>().AddSingleton<FeedbackEdge>();
        services.AddSingleton<ReportStore>().AddSingleton<ComplaintStore>().AddSingleton<ReportCountStore>();
        services.AddSingleton<ReportIntake>().AddSingleton<ComplaintIntake>().AddSingleton<ReportInspector>();
        services.AddSingleton<ReportCounts>().AddSingleton<ReportAddresses>().AddSingleton<OutgoingReports>();
        if (options.Reads)
        {
            services.AddJobs<ReportIntake>(static intake => [intake.CreateJob()]);
        }

        if (options.SendsDmarc || options.SendsTls)
        {
            services.AddJobs<ReportCounts>(static counts => [counts.CreateJob()]);
            services.AddJobs<OutgoingReports>(static reports => [reports.CreateJob()]);
        }
    }
}
