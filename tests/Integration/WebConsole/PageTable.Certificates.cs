namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    private static PageRow[] CertificatePages =>
    [
        new("/certificates", Who.Staff),
        new("/certificate?name={domain}", Who.Staff, new FormRow("renew", Who.Admins)),
    ];
}
