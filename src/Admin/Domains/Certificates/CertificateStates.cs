using System.Globalization;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Admin.Domains.Certificates;

/// <summary>Derives each name's state and its explanation, for commands, pages, doctor and metrics alike.</summary>
internal sealed class CertificateStates(AcmeAccount account, DateTimeOffset now)
{
    public const string Valid = "valid";
    public const string Expiring = "expiring";
    public const string Expired = "expired";
    public const string Pending = "pending";
    public const string Failed = "failed";
    public const string NoAddress = "no_address";
    public const string Elsewhere = "elsewhere";
    public const string File = "file";

    /// <summary>A certificate is expiring after this share of its lifetime. Its renewal is overdue by then.</summary>
    public const int ExpiringPercent = 85;

    public static readonly IReadOnlyList<string> All =
        [Valid, Expiring, Expired, Pending, Failed, NoAddress, Elsewhere, File];

    /// <summary>Says why no order is placed now, or is null.</summary>
    public string? Paused { get; } =
        account.Pause.Until > now ? $"{account.Pause.Problem} All orders wait until {Text(account.Pause.Until)}."
        : account.NextOrder > now
            ? $"Orders are paced to the CA's limit (Acme.MaxOrders). The next is placed at {Text(account.NextOrder)}."
        : null;

    public static bool IsStuck(string state) => state is Failed or Expiring or Expired;

    public CertificateView View(CertificateRow row) => new(row.Id.Subject, row.Id.IsHost, row.Due, [.. Of(row)]);

    /// <summary>A name that is also one of the host's is left out, because it is listed with the host.</summary>
    public IEnumerable<CertificateNameView> Of(CertificateRow row) =>
        (row.Progress.Names ?? row.Id.Names().Select(static name => new NameProgress(name)))
            .Where(static name => name.Check != NameCheck.Host).Select(name => Of(row, name));

    private static string Text(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    private CertificateNameView Of(CertificateRow row, NameProgress name)
    {
        if (name.Check == NameCheck.File)
        {
            return new(name.Name, File, null, "A file in Tls.Certificates has this name and takes precedence.");
        }

        var (state, why) = Obstacle(row, name);
        if (row.Issued is not { } issued || !issued.Names.Contains(name.Name))
        {
            return new(name.Name, state, null, why ?? Paused ?? "The name is waiting for its turn.");
        }

        if (now < issued.At(ExpiringPercent))
        {
            why ??= row.Requests > 0 || row.Progress.IsForced ? Paused ?? "A renewal has been requested." : null;
            return new(
                name.Name, Valid, issued.NotAfter,
                why is null ? "The certificate is renewed automatically." : $"The certificate is in use. {why}");
        }

        // A name that has moved away needs no new certificate.
        return new(
            name.Name, state is NoAddress or Elsewhere ? state : now < issued.NotAfter ? Expiring : Expired,
            issued.NotAfter, why ?? Paused ?? "The renewal is waiting for its turn.");
    }

    /// <summary>Returns the state that the name would have without a certificate, and its own reason, if any.</summary>
    private (string State, string? Why) Obstacle(CertificateRow row, NameProgress name)
    {
        var progress = row.Progress;
        var retry = $"The next try is at {Text(new[] { row.Due, account.Pause.Until }.Max())}.";
        return name switch
        {
            { Check: NameCheck.NoAddress } => (NoAddress, name.Finding),
            { Check: NameCheck.Elsewhere } => (Elsewhere, name.Finding),
            { Check: NameCheck.Unknown } => (Failed, $"{name.Finding} {retry}"),
            _ when progress.Problem is { } problem => (Failed, $"{problem} {retry}"),
            { Problem: { } problem } => (Failed, name.RetryAt > now
                ? $"{problem} The next try is at {Text(name.RetryAt.Value)}." : $"{problem} It is being tried again."),
            _ when progress.Order?.Names.Contains(name.Name) == true => (Pending, "An order is open at the CA."),
            _ => (Pending, null),
        };
    }
}
