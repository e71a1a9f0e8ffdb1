using System.Collections.Immutable;

namespace MailCluster.Testing.Dns;

/// <summary>Holds the names of a <see cref="LoopbackDns"/> and builds answers from them as a resolver would.</summary>
internal sealed class DnsZones
{
    /// <summary>The maximum length of a CNAME chain. Real resolvers have such a limit too.</summary>
    private const int AliasesMax = 16;

    private ImmutableDictionary<string, DnsEntry> _entries = ImmutableDictionary<string, DnsEntry>.Empty;

    public DnsEntry Of(string name) => _entries.GetValueOrDefault(name) ?? new DnsEntry();

    public void Change(string name, Func<DnsEntry, DnsEntry> change) =>
        ImmutableInterlocked.AddOrUpdate(ref _entries, Canonical(name),
            _ => change(new DnsEntry()), (_, entry) => change(entry));

    public void Remove(string name) => ImmutableInterlocked.TryRemove(ref _entries, Canonical(name), out _);

    /// <summary>Follows aliases and writes the records, or NXDOMAIN or NODATA with a SOA.</summary>
    public void Answer(DnsQuestion question, DnsReplyWriter reply)
    {
        var name = question.Name;
        var entry = Of(name);
        for (var followed = 0; entry.Alias is { } alias && question.Type != DnsRecordType.Cname; followed++)
        {
            if (followed == AliasesMax)
            {
                return;
            }

            reply.Answer(name, DnsRecordType.Cname, entry.Lifetime, DnsReplyWriter.Name(alias));
            name = alias;
            entry = Of(name);
        }

        var found = entry.Records.Where(record => record.Type == question.Type).ToArray();
        foreach (var (type, content) in found)
        {
            reply.Answer(name, type, entry.Lifetime, content.AsSpan());
        }

        if (found.Length == 0)
        {
            reply.SetCode(Exists(name) ? 0 : 3);
            reply.Denial(name.Split('.')[^1], entry.Lifetime);
        }
    }

    public static string Canonical(string name) => name.TrimEnd('.').ToLowerInvariant();

    /// <summary>A name also exists if only its subdomains have records (RFC 8020 §2).</summary>
    private bool Exists(string name) => _entries.Any(pair =>
        (pair.Value.Records.Length > 0 || pair.Value.Alias is not null)
            && (pair.Key == name || pair.Key.EndsWith("." + name, StringComparison.Ordinal)));
}
