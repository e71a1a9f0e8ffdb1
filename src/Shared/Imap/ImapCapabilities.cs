namespace MailCluster.Shared.Imap;

/// <summary>Builds the CAPABILITY list. An extension is listed only if it is fully implemented.</summary>
internal static class ImapCapabilities
{
    private const string Before = "IMAP4rev1 IMAP4rev2 LITERAL+ SASL-IR ID ENABLE";

    private const string After = " ACL BINARY CHILDREN COMPRESS=DEFLATE CONDSTORE CREATE-SPECIAL-USE ESEARCH ESORT "
        + "IDLE LIST-EXTENDED LIST-MYRIGHTS LIST-STATUS METADATA MOVE MULTIAPPEND NAMESPACE OBJECTID PREVIEW QRESYNC "
        + "QUOTA RIGHTS=texk SAVEDATE SEARCHRES SORT SORT=DISPLAY SPECIAL-USE STATUS=SIZE THREAD=ORDEREDSUBJECT "
        + "THREAD=REFERENCES THREAD=REFS UIDPLUS UNSELECT UTF8=ACCEPT WITHIN APPENDLIMIT=";

    public static string Of(ImapSession session)
    {
        var options = session.Options;
        if ((session.State & ImapStates.LoggedIn) != 0)
        {
            return $"{Before}{After}{options.MaxMessageSize}";
        }

        var login = (options.OffersStartTls && !session.IsTlsActive ? " STARTTLS" : "")
            + (options.AllowsPassword(session.IsTlsActive) ? "" : " LOGINDISABLED");
        var common = session.Doors?.RestrictImap(Before) ?? Before;
        return common + login + string.Concat(options.Mechanisms
            .Where(name => options.AllowsMechanism(name, session.Channel)).Select(static name => " AUTH=" + name));
    }
}
