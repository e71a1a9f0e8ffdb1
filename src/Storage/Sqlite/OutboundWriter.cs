using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Storage.Sqlite;

/// <summary>Writes the state of outbound delivery inside the caller's transaction.</summary>
internal sealed class OutboundWriter(Database database)
{
    private readonly Statement _mark = database.Get("UPDATE spool SET marks = (marks & ~?) | ? WHERE id = ?");
    private readonly Statement _note = database.GetShared(OutboundSql.NoteTrouble);
    private readonly Statement _clear = database.GetShared(OutboundSql.ClearTrouble);
    private readonly Statement _sent = database.GetShared(OutboundSql.Sent);
    private readonly Statement _count = database.Get("""
        INSERT INTO sent_recipients (account, hour, recipients) VALUES (?, ?, ?)
        ON CONFLICT (account, hour) DO UPDATE SET recipients = recipients + excluded.recipients
        """);

    public string? Mark(StoreOperation.MarkSpooled marked)
    {
        _mark.Bind(1, (int)marked.Removed);
        _mark.Bind(2, (int)marked.Added);
        _mark.Bind(3, marked.Id.Value);
        _mark.Run();
        return null;
    }

    public string? Note(DomainTrouble failure)
    {
        _note.Bind(1, failure.Domain);
        _note.Bind(2, failure.Failures);
        _note.Bind(3, failure.Since.ToUnixTimeMilliseconds());
        _note.Bind(4, failure.NextAttempt.ToUnixTimeMilliseconds());
        _note.Bind(5, SpoolText.Storable(failure.Host));
        _note.Bind(6, SpoolText.Storable(failure.Answer));
        _note.Run();
        return null;
    }

    public string? Clear(string domain)
    {
        _clear.Bind(1, domain);
        _clear.Run();
        return null;
    }

    public string? Count(StoreOperation.CountSent sent)
    {
        var hour = OutboundSql.Hour(sent.Now);
        _count.Bind(1, sent.User.Value);
        _count.Bind(2, hour);
        _count.Bind(3, sent.Recipients);
        _count.Run();
        _sent.Bind(1, sent.User.Value);
        _sent.Bind(2, hour);
        _ = _sent.Step();
        var inHour = _sent.Long(0);
        var inDay = _sent.Long(1);
        _sent.Reset();
        var exceedsHour = sent.PerHour > 0 && inHour > sent.PerHour;
        var exceedsDay = sent.PerDay > 0 && inDay > sent.PerDay;
        return exceedsHour || exceedsDay ? OutboundSql.OverLimit : null;
    }
}
