using MailCluster.Shared.Smtp.Client;

namespace MailCluster.Remote.Smtp;

/// <summary>Recognizes a smart host's 5yz reply that is about our account and says nothing about the message.</summary>
internal static class AccountRefusal
{
    /// <summary>
    /// True if the account has reached its daily limit, as Gmail and Microsoft 365 report it, or if the session has
    /// outlived its access token (530, RFC 4954 §6).
    /// </summary>
    public static bool IsTemporary(RemoteConnection connection, in HostReply reply) => connection.Key.UsesOAuth
        && (reply.Code == 530 || reply.Status is "5.4.5" or "5.7.233"
            || reply.Text.Contains("SubmissionQuotaExceeded", StringComparison.Ordinal));

    /// <summary>True if the session has outlived its access token, and nothing was accepted.</summary>
    public static bool IsLoggedOut(RemoteConnection connection, ClientTransaction transaction)
    {
        var isLoggedOut = connection.Key.UsesOAuth;
        for (var i = 0; isLoggedOut && i < transaction.Answers.Length; i++)
        {
            isLoggedOut = transaction.Answers[i].Reply.Code == 530;
        }

        return isLoggedOut;
    }
}
