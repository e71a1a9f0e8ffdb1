namespace MailCluster.Actors.Storage;

/// <summary>The names under which events are counted. They are stored, so they must not change.</summary>
internal static class ActivityEvents
{
    public const string Delivered = "delivered";
    public const string Sent = "sent";
    public const string Returned = "returned";
    public const string Refused = "refused";
    public const string LoginFailed = "login-failed";
    public const string Connected = "connected";
}
