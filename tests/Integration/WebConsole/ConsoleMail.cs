using System.Net;
using System.Text;
using System.Text.Json;
using MailCluster.Integration.Support;

namespace MailCluster.Integration.WebConsole;

/// <summary>Sends and deletes real mail, so that the console has something to show.</summary>
internal static class ConsoleMail
{
    /// <summary>Delivers a message from outside, and returns its queue id.</summary>
    public static string Deliver(Node node, string to, string from = "orders@shop.example", int bytes = 2000)
    {
        using Dialogue smtp = Dialogue.Smtp(node.Smtp);
        return Send(smtp, from, to, bytes);
    }

    /// <summary>Delivers a message from outside to another server, such as a customer's filter.</summary>
    public static void Deliver(IPEndPoint server, string to)
    {
        using Dialogue smtp = Dialogue.Smtp(server);
        Send(smtp, "orders@shop.example", to, 2000);
    }

    /// <summary>Has a recipient refused.</summary>
    public static void Misaddress(Node node, string to, string from = "offers@bulk.example")
    {
        using Dialogue smtp = Dialogue.Smtp(node.Smtp);
        smtp.Ask($"MAIL FROM:<{from}>", "250");
        smtp.Ask($"RCPT TO:<{to}>", "550");
    }

    /// <summary>Delivers a message to the user, who fetches and deletes it. {message} is then its queue id.</summary>
    public static Task DeliverAndDeleteAsync(ConsoleTenant tenant)
    {
        Node node = tenant.Site.Node;
        tenant.Values["message"] = Deliver(node, tenant.User);
        using Dialogue pop3 = Dialogue.Pop3(node.Pop3, tenant.User, ConsoleTenant.Password);
        string last = pop3.Ask("STAT", "+OK").Split(' ')[1];
        pop3.Ask($"RETR {last}", "+OK");
        pop3.ReadMultiline();
        pop3.Ask($"DELE {last}", "+OK");
        pop3.Ask("QUIT", "+OK");
        return Task.CompletedTask;
    }

    public static Task QueueAsync(ConsoleTenant tenant) => QueueAsync(tenant, "purchasing");

    /// <summary>Sends a message that the remote server defers. {entry} is then its id in the queue.</summary>
    public static async Task QueueAsync(ConsoleTenant tenant, string localPart)
    {
        using Dialogue smtp = Dialogue.Smtp(tenant.Site.Node.Endpoint("submissions"), tls: true);
        byte[] login = Encoding.UTF8.GetBytes($"\0{tenant.User}\0{ConsoleTenant.Password}");
        smtp.Ask($"AUTH PLAIN {Convert.ToBase64String(login)}", "235");
        string message = Send(smtp, tenant.User, $"{localPart}@{ConsoleSite.BusyDomain}", 2000);
        JsonElement entry = default;
        await Task.Run(
            () => Until.True(
                () =>
                {
                    entry = tenant.Site.ApiAsync($"queue?user={tenant.User}").GetAwaiter().GetResult()
                        .GetProperty("items").EnumerateArray()
                        .Single(one => one.GetProperty("message").GetString() == message);
                    return entry.GetProperty("lastError").ValueKind == JsonValueKind.String;
                },
                "the remote server has deferred the message"));
        tenant.Values["entry"] = entry.GetProperty("id").GetString()!;
    }

    private static string Send(Dialogue smtp, string from, string to, int bytes)
    {
        smtp.Ask($"MAIL FROM:<{from}>", "250");
        smtp.Ask($"RCPT TO:<{to}>", "250");
        smtp.Ask("DATA", "354");
        smtp.Send($"From: {from}\r\nTo: {to}\r\nSubject: Your order\r\n\r\n");
        smtp.Send(string.Concat(Enumerable.Repeat(new string('x', 98) + "\r\n", bytes / 100)));
        return smtp.Ask(".", "250").Split(' ')[^1].Trim();
    }
}
