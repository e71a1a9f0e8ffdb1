using System.Collections.Immutable;
using MailCluster.Actors.JunkControl;
using MailCluster.Remote.Milter;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the section "Junk".</summary>
internal static class LearningOptions
{
    public static JunkOptions Read(OptionReader reader)
    {
        var preset = new JunkOptions();
        var options = reader.Section(
            "Classifier", "The built-in classifier, which files mail as junk but never refuses it.", ReadClassifier);
        options = reader.Section("Rspamd", "An rspamd that scans and learns.", section => ReadRspamd(section, options));
        return options with
        {
            TrustsCorrespondents = reader.Flag("KnownCorrespondents", false,
                "Mail is not junk if the user has written to its author or has the author as a contact, and SPF or "
                + "DKIM proves the author's domain. \"mailcluster init\" turns this on."),
            LessonDelay = reader.Duration("LessonDelay", preset.LessonDelay, TimeSpan.Zero, TimeSpan.FromHours(1),
                "A move to or from Junk is learned after this time, so that the user can undo it."),
            WantedAfter = reader.Duration(
                "WantedAfter", preset.WantedAfter, TimeSpan.FromSeconds(1), TimeSpan.FromDays(90),
                "A message that has been read is learned as wanted if it is still kept in the inbox after this time."),
        };
    }

    /// <summary>Adds rspamd's milter to the gateway listeners that do not have it yet.</summary>
    public static SmtpOptions WithRspamd(SmtpOptions smtp, JunkOptions junk) =>
        !MilterAddress.TryParse(junk.RspamdMilter ?? "", out var address) ? smtp : smtp with
        {
            Bindings = ImmutableArray.CreateRange(smtp.Bindings, binding =>
                binding.Role != Shared.Smtp.SmtpRole.Gateway || binding.Milters.Any(one => address.Equals(one.Address))
                    ? binding : binding with { Milters = binding.Milters.Add(new() { Address = address }) }),
        };

    private static JunkOptions ReadClassifier(OptionReader reader)
    {
        var preset = new JunkOptions();
        return new()
        {
            Classifies = reader.Flag("Enabled", false,
                "Learns from users and judges incoming mail. \"mailcluster init\" turns this on."),
            Threshold = reader.Number("Threshold", preset.Threshold, 51, 100,
                "A message is junk from this score. A higher one loses less wanted mail and catches less junk. The "
                + "classifier raises it by itself while users rescue much mail."),
            LessonsMin = reader.Number("MinLessons", preset.LessonsMin, 10, LessonStore.LessonsMax,
                "The classifier is silent until it has learned this many junk messages, and as many wanted ones. With "
                + "fewer than the default, it loses much wanted mail."),
        };
    }

    private static JunkOptions ReadRspamd(OptionReader reader, JunkOptions options)
    {
        var milter = reader.OptionalText("Milter",
            "The address of rspamd's milter, such as \"127.0.0.1:11332\". It is added to every gateway listener, with "
            + "the defaults of Milters. Leave it out if the listeners name rspamd themselves.");
        if (milter is not null && !MilterAddress.TryParse(milter, out _))
        {
            reader.Fault("Milter", "\"inet:port@host\", \"host:port\" or \"unix:/path\"");
        }

        var text = reader.OptionalText("Url",
            "The URL of rspamd's controller, such as \"http://127.0.0.1:11334\". It receives the users' lessons.");
        var url = Uri.TryCreate(text, UriKind.Absolute, out var parsed)
            && parsed is { Scheme: "http" or "https", UserInfo: "", Query: "" } ? parsed : null;
        if (text is not null && url is null)
        {
            reader.Fault("Url", "an http or https URL without a password, such as \"http://127.0.0.1:11334\"");
        }

        return options with
        {
            RspamdMilter = milter,
            RspamdUrl = url,
            RspamdPasswordFile = reader.OptionalText("PasswordFile",
                "A file with the controller's password. None is needed if the node is in rspamd's secure_ip."),
        };
    }
}
