using MailCluster.Remote.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Collects what a sync has skipped. It keeps the first cases of each kind.</summary>
internal sealed class SyncWarnings
{
    private const int KindsMax = 50;
    private const int CasesPerKind = 10;

    private readonly OrderedDictionary<string, (List<string> Cases, int Count)> _kinds = [];

    public int Count { get; private set; }

    /// <param name="subject">The address or entry. It may be any text from the directory.</param>
    /// <param name="reason">A sentence that is the same for all cases of the kind.</param>
    public void Add(string subject, string reason)
    {
        Count++;
        if (_kinds.TryGetValue(reason, out var kind) || _kinds.Count < KindsMax)
        {
            var cases = kind.Cases ?? [];
            if (cases.Count < CasesPerKind)
            {
                cases.Add(LdapException.Quote(subject));
            }

            _kinds[reason] = (cases, kind.Count + 1);
        }
    }

    public List<string> ToLines() =>
    [
        .. _kinds.Select(static kind => string.Join("; ", kind.Value.Cases)
            + (kind.Value.Count > CasesPerKind ? $" and {kind.Value.Count - CasesPerKind} more" : "")
            + $": {kind.Key}"),
    ];
}
