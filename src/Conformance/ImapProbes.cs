namespace MailCluster.Conformance;

/// <summary>Probes IMAP, and the MIME support that is visible in ENVELOPE and BODYSTRUCTURE.</summary>
internal static class ImapProbes
{
    private const string Subject = "=?utf-8?q?Gr=C3=BC=C3=9Fe?= of mailcluster conformance, delete it";
    private const string MessageId = "<conformance@client.example.test>";

    private const string Mixed =
        "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b1\r\n\r\n--b1\r\n"
        + "Content-Type: text/plain; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\ncaf=E9\r\n"
        + "--b1\r\nContent-Type: application/octet-stream; name*0=\"a long \"; name*1=\"name.bin\"\r\n"
        + "Content-Disposition: attachment; filename=\"b c.bin\"\r\nContent-Transfer-Encoding: base64\r\n\r\nAAEC\r\n"
        + "--b1--\r\n";

    public static IEnumerable<Probe> All =>
    [
        new("EX07-RFC-3501", BaseAsync),
        new("OFFINT-01", BaseAsync),
        new("EX07-RFC-1731", AuthenticateAsync),
        new("EX07-RFC-2088", LiteralAsync),
        new("EX07-RFC-2177", IdleAsync),
        new("EX07-RFC-2342", NamespaceAsync),
        new("EX07-RFC-3503", DispositionSentAsync),
        new("EX07-RFC-2822", visit => ShowsAsync(
            visit, Mixed, "ENVELOPE", Must(" 01 Jan 2001 12:00:00 +0000\""), Must("\"ann\" \"client.example.test\""), Must(MessageId))),
        new("EX07-RFC-2047", visit => ShowsAsync(visit, Mixed, "ENVELOPE", Must(Subject))),
        new("EX07-RFC-2045", visit => ShowsAsync(
            visit, Mixed, "BODYSTRUCTURE", Must("(\"charset\" \"iso-8859-1\")"), Must("\"quoted-printable\""), Must("\"base64\""))),
        new("EX07-RFC-2046", visit => ShowsAsync(
            visit, Mixed, "BODYSTRUCTURE", Must("((\"text\" \"plain\""), Must(")(\"application\" \"octet-stream\""), Must(" \"mixed\""))),
        new("EX07-RFC-2049", visit => ShowsAsync(
            visit, "\r\nno word of MIME\r\n", "BODYSTRUCTURE", Must("BODYSTRUCTURE (\"text\" \"plain\""))),
        new("EX07-RFC-2183", visit => ShowsAsync(
            visit, Mixed, "BODYSTRUCTURE", Must("(\"attachment\" (\"filename\" \"b c.bin\"))"))),
        new("EX07-RFC-2231", visit => ShowsAsync(visit, Mixed, "BODYSTRUCTURE", ("\"a long name.bin\"", false))),
    ];

    private static (string Text, bool IsMust) Must(string text) => (text, true);

    /// <summary>Checks the commands of RFC 3501 §6, and the responses to invalid commands.</summary>
    private static async Task<Finding> BaseAsync(Visit visit)
    {
        const string Folder = "mailcluster-conformance";
        var checks = new Checks();
        await using var peer = await visit.LoggedInImapAsync();
        checks.Must(
            peer.Greeting.First.StartsWith("* OK", StringComparison.Ordinal), $"greeting: {peer.Greeting}");
        var capability = await peer.AskAsync("CAPABILITY");
        checks.Must(capability.IsOk && capability.HasLineWith("IMAP4rev1"), $"CAPABILITY: {capability}");
        await peer.AppendAsync(Message(Mixed), "(\\Seen) ");
        var select = await peer.AskAsync("SELECT INBOX");
        checks.Must(
            select.IsOk && select.HasLineWith("* FLAGS (") && select.HasLineWith(" EXISTS")
                && select.HasLineWith("[UIDVALIDITY "),
            $"SELECT: {select}");
        var uid = await FindAsync(peer);
        foreach (var command in new[]
        {
            "NOOP", "CHECK", "SEARCH SEEN", $"UID FETCH {uid} (FLAGS INTERNALDATE RFC822.SIZE)",
            $"UID STORE {uid} +FLAGS (\\Deleted)", "STATUS INBOX (MESSAGES)", $"CREATE {Folder}",
            $"UID COPY {uid} {Folder}", $"RENAME {Folder} {Folder}-2", $"LIST \"\" {Folder}-2", $"DELETE {Folder}-2",
            "EXPUNGE", "CLOSE",
        })
        {
            var answer = await peer.AskAsync(command);
            checks.Must(answer.IsOk, $"{command.Replace("UID ", "", StringComparison.Ordinal).Split(' ')[0]}: {answer}");
        }

        checks.Must((await peer.AskAsync("XYZZY")).Status == "BAD", "an unknown command: BAD");
        var closed = await peer.AskAsync("FETCH 1 FLAGS");
        checks.Must(closed.Status is "BAD" or "NO", $"FETCH without a mailbox: {closed}");
        var logout = await peer.AskAsync("LOGOUT");
        checks.Must(logout.IsOk && logout.HasLineWith("* BYE"), $"LOGOUT: {logout}");
        return checks.Finding();
    }

    private static async Task<Finding> AuthenticateAsync(Visit visit)
    {
        var checks = new Checks();
        await using var peer = await visit.SecuredImapAsync();
        var unknown = await peer.AskAsync("AUTHENTICATE X-NOBODY-HAS-THIS");
        checks.Must(unknown.Status is "NO" or "BAD", $"unknown mechanism: {unknown}");
        foreach (var mechanism in new[] { "NTLM", "GSSAPI" })
        {
            var answer = await peer.AskAsync($"AUTHENTICATE {mechanism}");
            checks.Should(answer.Status == "+", $"AUTHENTICATE {mechanism}: {answer}");
            if (answer.Status == "+")
            {
                var cancelled = await peer.GoOnAsync("*");
                checks.Must(cancelled.Status == "BAD", $"*: {cancelled}");
            }
        }

        return checks.Finding();
    }

    private static async Task<Finding> LiteralAsync(Visit visit)
    {
        var checks = new Checks();
        await using var peer = await visit.LoggedInImapAsync();
        var capability = await peer.AskAsync("CAPABILITY");
        checks.Must(
            capability.HasLineWith(" LITERAL+"), capability.HasLineWith(" LITERAL+") ? "LITERAL+" : "no LITERAL+");
        var answer = await peer.AskAsync("STATUS {5+}\r\nINBOX (MESSAGES)");
        checks.Must(answer.IsOk, $"non-synchronizing literal: {answer}");
        answer = await peer.AskAsync("STATUS {5}");
        checks.Must(answer.Status == "+", $"synchronizing literal: {answer}");
        if (answer.Status == "+")
        {
            answer = await peer.GoOnAsync("INBOX (MESSAGES)");
            checks.Must(answer.IsOk, $"after the literal: {answer}");
        }

        return checks.Finding();
    }

    /// <summary>Checks that the server announces a new message during IDLE.</summary>
    private static async Task<Finding> IdleAsync(Visit visit)
    {
        var checks = new Checks();
        await using var peer = await visit.LoggedInImapAsync();
        await peer.AskAsync("SELECT INBOX");
        var idle = await peer.AskAsync("IDLE");
        if (!checks.Must(idle.Status == "+", $"IDLE: {idle}"))
        {
            return checks.Finding();
        }

        await using (var other = await visit.LoggedInImapAsync())
        {
            await other.AppendAsync(Message(Mixed));
        }

        var told = await peer.Client.ReadSingleAsync();
        checks.Must(told.First.EndsWith(" EXISTS", StringComparison.OrdinalIgnoreCase), $"a message arrives: {told}");
        var done = await peer.GoOnAsync("DONE");
        checks.Must(done.IsOk, $"DONE: {done}");
        await RemoveAsync(peer, await FindAsync(peer));
        return checks.Finding();
    }

    private static async Task<Finding> NamespaceAsync(Visit visit)
    {
        await using var peer = await visit.LoggedInImapAsync();
        var answer = await peer.AskAsync("NAMESPACE");
        var seen = $"NAMESPACE: {string.Join(", ", answer.Before)} {answer}";
        return answer.IsOk && answer.HasLineWith("* NAMESPACE ((") ? Finding.Pass(seen) : Finding.Fail(seen);
    }

    /// <summary>
    /// Checks that $MDNSent is stored; it stops clients from sending a second receipt (RFC 3503 §3.1).
    /// </summary>
    private static async Task<Finding> DispositionSentAsync(Visit visit)
    {
        var checks = new Checks();
        await using var peer = await visit.LoggedInImapAsync();
        await peer.AppendAsync(Message(Mixed), "($MDNSent) ");
        await peer.AskAsync("SELECT INBOX");
        var uid = await FindAsync(peer);
        var flags = await peer.AskAsync($"UID FETCH {uid} FLAGS");
        checks.Must(flags.HasLineWith("$MDNSent"), flags.HasLineWith("$MDNSent") ? "kept by APPEND" : "lost by APPEND");
        var removed = await peer.AskAsync($"UID STORE {uid} -FLAGS ($MDNSent)");
        checks.Must(removed.IsOk, $"keyword removed: {removed}");
        await RemoveAsync(peer, uid);
        return checks.Finding();
    }

    private static async Task<Finding> ShowsAsync(
        Visit visit, string rest, string item, params (string Text, bool IsMust)[] parts)
    {
        var checks = new Checks();
        await using var peer = await visit.LoggedInImapAsync();
        await peer.AppendAsync(Message(rest));
        await peer.AskAsync("SELECT INBOX");
        var uid = await FindAsync(peer);
        var answer = await peer.AskAsync($"UID FETCH {uid} {item}");
        var shown = string.Concat(answer.Before);
        foreach (var (text, isMust) in parts)
        {
            var isThere = shown.Contains(text, StringComparison.OrdinalIgnoreCase);
            var saw = isThere ? $"{item}: {text}" : $"{item} without {text}: {shown}";
            _ = isMust ? checks.Must(isThere, saw) : checks.Should(isThere, saw);
        }

        await RemoveAsync(peer, uid);
        return checks.Finding();
    }

    /// <summary>Searches for the UID of the appended message, because other mail may have arrived after it.</summary>
    private static async Task<string> FindAsync(ImapPeer peer)
    {
        var found = await peer.AskAsync($"UID SEARCH HEADER Message-ID \"{MessageId}\"");
        var numbers = found.Before.LastOrDefault(static line =>
            line.StartsWith("* SEARCH ", StringComparison.OrdinalIgnoreCase));
        return numbers?.TrimEnd().Split(' ')[^1]
            ?? throw new ProbeStoppedException(Finding.Fail($"UID SEARCH missed the appended message: {found}"));
    }

    private static async Task RemoveAsync(ImapPeer peer, string uid)
    {
        await peer.AskAsync($"UID STORE {uid} +FLAGS.SILENT (\\Deleted)");
        if (!(await peer.AskAsync($"UID EXPUNGE {uid}")).IsOk)
        {
            await peer.AskAsync("EXPUNGE");
        }
    }

    private static string Message(string rest) =>
        $"From: Ann <ann@client.example.test>\r\nTo: bob@client.example.test\r\nDate: Mon, 01 Jan 2001 12:00:00 +0000\r\n"
        + $"Subject: {Subject}\r\nMessage-ID: {MessageId}\r\n{rest}";
}
