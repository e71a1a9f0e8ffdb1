using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Outbound.Dkim;

/// <summary>Imports DKIM keys, and manages a domain's algorithms and rotation schedule.</summary>
internal sealed class DkimOperations(
    CallerDirectory lookup, ISigningKeyStore store, DomainSettingStore settings, DkimKeyring keyring,
    DomainRecords records, TimeProvider time)
{
    /// <summary>A replaced key is kept for a week, so a shorter period would pile up keys.</summary>
    public const int RotationDaysMin = 7;

    public const int RotationDaysMax = 3650;

    // RFC 1035 §2.3.4 limits the name of the DNS record.
    private const int RecordNameLengthMax = 253;
    private const int LabelLengthMax = 63;

    public Task<Outcome<DkimSettings>> GetSettingsAsync(
        Caller caller, string domain, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, domain, cancellationToken).RunAsync<DkimSettings>(async owned =>
        {
            var stored = await settings.FindAsync(owned.Name, cancellationToken);
            return new DkimSettings(stored.DkimAlgorithms, stored.DkimRotationDays) { Domain = owned.Name };
        });

    /// <summary>Replaces both settings, and creates a key for a chosen algorithm that has none.</summary>
    public Task<Outcome<DkimSettings>> SetSettingsAsync(
        Caller caller, string domain, DkimSettings request, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ChangeTenant, domain, cancellationToken).Validate(() => Check(request))
        .RunAsync<DkimSettings>(async owned =>
        {
            var old = await settings.FindAsync(owned.Name, cancellationToken);
            var algorithms = request.Algorithms is { } named
                ? DkimKeyring.Algorithms.Intersect(named.Select(AlgorithmOf).OfType<string>()).ToArray() : null;
            using (caller.Audit("dkim.settings", owned).Set("algorithms", old.DkimAlgorithms, algorithms)
                .Set("rotationDays", old.DkimRotationDays, request.RotationDays))
            {
                await settings.SetDkimAsync(owned.Id, algorithms, request.RotationDays, cancellationToken);
            }

            // With a schedule, the rotation job is due now, and would create the same keys a second time.
            if (request.RotationDays is null)
            {
                await keyring.AddMissingAsync(caller, owned, cancellationToken);
            }

            _ = await keyring.ActivatePublishedAsync(caller, owned, null, cancellationToken);
            return new DkimSettings(algorithms, request.RotationDays) { Domain = owned.Name };
        });

    /// <summary>The key signs at once if DNS already shows it. Importing the same key again changes nothing.</summary>
    public Task<Outcome<ImportedDkimKey>> ImportAsync(
        Caller caller, string domain, string selector, DkimKeyImport request, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ChangeTenant, domain, cancellationToken)
        .Validate(() => CheckSelector(selector, domain)).RunAsync<ImportedDkimKey>(async owned =>
        {
            var (parsed, problem) = await Task.Run(
                () => (DkimKeyText.Parse(request.PrivateKey, out var why), why), cancellationToken);
            if (parsed is null)
            {
                return Refusal.Invalid("The private key", problem);
            }

            var key = new SigningKey(
                DomainName.ToAscii(owned.Name), selector.ToLowerInvariant(), parsed.Algorithm, parsed.PrivateKey,
                time.GetUtcNow(), IsActive: false);
            if (await AddAsync(caller, owned, key, cancellationToken) is { } conflict)
            {
                return conflict;
            }

            var record = await records.CheckKeyAsync(key, cancellationToken);
            _ = await keyring.ActivatePublishedAsync(caller, owned, [record], cancellationToken);
            var shown = await keyring.ViewAsync(owned, cancellationToken);
            if (shown.Keys.FirstOrDefault(view => view.Selector == key.Selector) is not { } imported)
            {
                return Refusal.NotFound("key", selector);
            }

            return new ImportedDkimKey(imported, Explain(imported, record));
        });

    private static string Explain(SigningKeyView key, PublishedRecord record) => key.State switch
    {
        DkimKeyState.Signing => "DNS shows the key, so it signs the domain's mail.",
        DkimKeyState.Replaced => "The key does not sign, because the domain has a newer one.",
        DkimKeyState.Unused => $"The key does not sign, because {key.Algorithm} is not chosen for the domain.",
        _ when record.State == RecordState.Missing => "The key does not sign yet, because DNS has no record for it.",
        _ => $"The key does not sign yet. {record.Why}",
    };

    /// <summary>Also accepts the short names of the k= tag.</summary>
    private static string? AlgorithmOf(string name) => Array.Find(DkimKeyring.Algorithms, known =>
        known.Equals(name, StringComparison.OrdinalIgnoreCase)
        || known.Equals($"{name}-sha256", StringComparison.OrdinalIgnoreCase));

    public static Refusal? Check(DkimSettings request)
    {
        if (request.Algorithms is { } named && !IsChoiceOfAlgorithms(named))
        {
            return Refusal.Invalid("The list of algorithms", "Choose rsa-sha256, ed25519-sha256 or both.");
        }

        if (request.RotationDays is < RotationDaysMin or > RotationDaysMax)
        {
            return Refusal.Invalid("The rotation period", $"Use {RotationDaysMin} to {RotationDaysMax} days.");
        }

        return null;
    }

    private static bool IsChoiceOfAlgorithms(IReadOnlyList<string> names) =>
        names.Count > 0 && names.All(static name => AlgorithmOf(name) is not null);

    private static Refusal? CheckSelector(string selector, string domain)
    {
        if (selector.Contains("_domainkey", StringComparison.OrdinalIgnoreCase))
        {
            return Refusal.Invalid("The selector", "Give only the part of the record's name before \"._domainkey\".");
        }

        var recordName = $"{selector}._domainkey.{DomainName.ToAscii(domain)}";
        if (recordName.Length > RecordNameLengthMax || !selector.Split('.').All(IsSelectorLabel))
        {
            return Refusal.Invalid(
                "The selector", $"Use labels of up to {LabelLengthMax} letters, digits and hyphens, such as \"mail\".");
        }

        return null;
    }

    /// <summary>RFC 6376 §3.1. Underscores are accepted too, because published selectors contain them.</summary>
    private static bool IsSelectorLabel(string label) =>
        label.Length is > 0 and <= LabelLengthMax
        && !label.StartsWith('-')
        && !label.EndsWith('-')
        && label.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    private async Task<Refusal?> AddAsync(
        Caller caller, DomainRecord domain, SigningKey key, CancellationToken cancellationToken)
    {
        using var audit = caller.Audit("dkim.import", domain).Set("selector", null, key.Selector)
            .Set("algorithm", null, key.Algorithm);
        var change = await store.AddAsync(key, cancellationToken);
        if (change != DirectoryChange.AlreadyExists)
        {
            return DkimKeyring.RefusalOf(change, key.Selector);
        }

        var stored = await store.ListAsync(key.Domain, cancellationToken);
        var isSameKey = stored.Any(
            old => old.Selector == key.Selector && old.PrivateKey.Span.SequenceEqual(key.PrivateKey.Span));
        if (isSameKey)
        {
            return null;
        }

        return Refusal.Taken(
            "The selector is in use", $"{domain.Name} has another key named {key.Selector}. Remove it first.");
    }
}
