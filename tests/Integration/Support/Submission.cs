using System.Text;

namespace MailCluster.Integration.Support;

/// <summary>Logs in as a seeded user and submits mail.</summary>
internal static class Submission
{
    public static Dialogue LogIn(Node node, int user)
    {
        Dialogue dialogue = Dialogue.Smtp(node.Endpoint("submissions"), tls: true);
        dialogue.Ask($"AUTH PLAIN {Words(user)}", "235");
        return dialogue;
    }

    /// <summary>The initial response of PLAIN (RFC 4616).</summary>
    public static string Words(int user) =>
        Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{Node.User(user)}\0{Node.Password(user)}"));

    /// <summary>Sends a message from the user's own address and expects all recipients to be accepted.</summary>
    public static void Send(Node node, int user, string message, params string[] recipients)
    {
        using Dialogue dialogue = LogIn(node, user);
        Sending.Envelope(dialogue, Node.User(user), "", recipients);
        Sending.ByDots(dialogue, Encoding.Latin1.GetBytes(message));
        dialogue.Ask("QUIT", "221");
    }
}
