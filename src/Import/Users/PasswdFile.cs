namespace MailCluster.Frontend.Import.Users;

/// <summary>
/// Dovecot's passwd-file: user:password:uid:gid:gecos:home:shell:extra fields. Without a {SCHEME} a password is
/// crypt(3)'s, as there.
/// </summary>
internal static class PasswdFile
{
    public static void Read(string text, UserList list)
    {
        var number = 0;
        foreach (var whole in text.Split('\n'))
        {
            number++;
            var line = whole.TrimEnd('\r');
            if (line.AsSpan().Trim().IsEmpty || line.StartsWith('#'))
            {
                continue;
            }

            var fields = line.Split(':');
            if (fields.Length < 2 || fields[0].Trim().Length == 0)
            {
                list.Fault(number, "it is not user:password:…");
                continue;
            }

            // "!" and "*" stand for an account that is locked, as in /etc/shadow.
            var password = fields[1] is "" or "!" or "!!" or "*" or "x" ? null : fields[1];
            list.AddUser(
                number, fields[0].Trim(), password,
                fields.Length > 7 && string.Join(':', fields[7..]).Split(' ').Any(IsNoLogin));
        }
    }

    private static bool IsNoLogin(string field) => field is "nologin" or "nologin=y" or "nologin=yes";
}
