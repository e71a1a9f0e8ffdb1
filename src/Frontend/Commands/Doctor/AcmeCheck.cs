using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Frontend.Certificates;
using MailCluster.Frontend.Options;
using MailCluster.Remote.Certificates;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Reports the state that the nodes have stored for each name. It does not contact the CA.</summary>
internal sealed class AcmeCheck(DoctorContext context, AcmeSettings settings)
{
    private const string Subject = "ACME";
    private const int FindingsMax = 100;
    private const int PageRows = 1000;

    /// <param name="only">The domains to check, or empty for all domains.</param>
    public static async Task<List<Finding>> RunAsync(
        DoctorContext context, StoreInspection? store, string[] only, CancellationToken cancellationToken)
    {
        if (AcmeSettings.Of(context.Options) is not { } settings)
        {
            return [];
        }

        var check = new AcmeCheck(context, settings);
        var findings = await check.CheckSettingsAsync();
        try
        {
            findings.AddRange(store is null || store.Version < store.NewestVersion
                ? [check.NotStarted(Subject)]
                : await check.CheckNamesAsync(store, [.. only.Select(AcmeOptions.Normalized)], cancellationToken));
        }
        catch (StoreUnavailableException e)
        {
            findings.Add(Finding.Error(
                Subject, $"The database failed during the check: {e.Message}", "Check it, and run doctor again."));
        }

        return findings;
    }

    private async Task<List<Finding>> CheckSettingsAsync()
    {
        var options = settings.Options;
        List<Finding?> findings =
        [
            await CheckFileAsync(options.CaFile, "Acme.CaFile", () => AcmeFiles.ReadAuthorities(options)),
            await CheckFileAsync(
                options.ExternalAccountKeyFile, "Acme.ExternalAccountKeyFile",
                () => AcmeFiles.ReadExternalAccount(options)),
        ];
        if (context.Options.Web.Bindings.IsEmpty)
        {
            findings.Add(Finding.Warning(
                "Web.Bindings", "This node has no web listener, so it cannot answer the CA's challenges.",
                "Add a listener that the CA reaches on port 80 or 443."));
        }

        if (settings.HostNames.Count == 0)
        {
            findings.Add(Finding.Warning(
                context.Options.Node.Name, "The host has no fully qualified name, so it gets no certificate.",
                "Put its public name into Node.Name or Acme.Names."));
        }

        return [.. findings.OfType<Finding>()];
    }

    private async Task<Finding?> CheckFileAsync(string? file, string setting, Func<object?> read)
    {
        if (file is null)
        {
            return null;
        }

        try
        {
            var unreadable = await context.CheckReadableAsync(file, setting);
            _ = unreadable is null ? read() : null;
            return unreadable;
        }
        catch (CertificateException e)
        {
            return Finding.Error(file, e.Message, $"Correct the file or {setting}.");
        }
    }

    private async Task<List<Finding>> CheckNamesAsync(
        StoreInspection inspection, string[] only, CancellationToken cancellationToken)
    {
        var store = new CertificateStore(inspection);
        var states = new CertificateStates(
            await new AcmeAccountStore(inspection, settings.Authority).FindAsync(cancellationToken),
            context.Time.GetUtcNow());
        List<Finding> findings = [];
        var unseen = settings.HostNames.ToHashSet();
        var (valid, absent, more, worst) = (0, 0, 0, FindingStatus.Warning);
        for (var page = await store.ListAsync(default, null, PageRows, cancellationToken); !page.IsEmpty;
            page = await store.ListAsync(default, page[^1].Id, PageRows, cancellationToken))
        {
            foreach (var row in page.Where(row => row.Id.IsHost || only.Length == 0 || only.Contains(row.Id.Subject)))
            {
                _ = row.Id.IsHost && unseen.Remove(row.Id.Subject);
                foreach (var name in states.Of(row))
                {
                    valid += name.State == CertificateStates.Valid ? 1 : 0;
                    absent += name.State == CertificateStates.NoAddress ? 1 : 0;
                    if (Judge(row, name, isNamed: only.Length > 0) is not { } finding)
                    {
                        continue;
                    }

                    if (findings.Count < FindingsMax || row.Id.IsHost)
                    {
                        findings.Add(finding);
                    }
                    else
                    {
                        more++;
                        worst = finding.Status > worst ? finding.Status : worst;
                    }
                }
            }
        }

        findings.AddRange(unseen.Select(NotStarted));
        var list = context.Hints.Command("certificate list");
        if (more > 0)
        {
            findings.Add(new(worst, Subject, $"{more} more names have a problem.", $"List them: {list}"));
        }

        if (valid > 0)
        {
            findings.Add(Finding.Ok(
                Subject,
                $"There is a valid certificate for {DoctorReport.Count(valid, "name")}."
                + (absent > 0 ? $" Names without an address in DNS get none ({absent})." : "")));
        }

        return findings;
    }

    /// <summary>A domain need not publish all of its names, so a missing one is reported only on request.</summary>
    private Finding? Judge(CertificateRow row, CertificateNameView name, bool isNamed)
    {
        var fix = $"Remove the cause, and then run: {context.Hints.Command($"certificate renew {row.Id.Subject}")}";
        var isFailing = row.Progress.Problem is not null || row.Progress.Names?.Any(
            one => one.Name == name.Name && one.Problem is not null) == true;
        return name.State switch
        {
            CertificateStates.File => null,
            CertificateStates.Valid when !isFailing => null,
            CertificateStates.NoAddress when !row.Id.IsHost && !isNamed && name.Expires is null => null,
            CertificateStates.Valid => Finding.Warning(name.Name, name.Why, fix),
            CertificateStates.Pending => Finding.Warning(
                name.Name, $"The name has no certificate yet. {name.Why}",
                "Make sure that a node is running, and wait."),
            CertificateStates.Expired =>
                Finding.Error(name.Name, $"The certificate expired on {name.Expires:u}. {name.Why}", fix),
            CertificateStates.Expiring =>
                Finding.Warning(name.Name, $"The certificate expires on {name.Expires:u}. {name.Why}", fix),
            _ => Finding.Warning(name.Name, $"The name gets no certificate. {name.Why}", fix),
        };
    }

    private Finding NotStarted(string subject) => Finding.Warning(
        subject, "No certificate has been ordered yet.", $"Start the node: {context.Hints.Start}");
}
