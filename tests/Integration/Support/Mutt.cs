using System.Net;

namespace MailCluster.Integration.Support;

/// <summary>Runs mutt in a terminal, with its configuration and header cache in one directory.</summary>
internal sealed class Mutt(string folder, IPEndPoint imaps, string certificate, int user)
{
    /// <summary>Opens INBOX and types keys, the last of which must quit.</summary>
    public ToolResult Press(string keys)
    {
        File.WriteAllText(Path.Combine(folder, "rc"), $"""
            set imap_user="{Node.User(user)}"
            set imap_pass="{Node.Password(user)}"
            set ssl_force_tls=yes
            set ssl_verify_host=no
            set certificate_file="{certificate}"
            set folder="imaps://{imaps}/"
            set header_cache="{folder}/headers"
            set imap_condstore=yes
            set sleep_time=0
            set delete=yes
            set quit=yes
            set confirmappend=no
            set confirmcreate=no
            """ + "\n");
        string command = $"mutt -n -F {folder}/rc -f imaps://{imaps}/INBOX -e 'push \"{keys}\"'";
        return Tool.TryInHome("script", folder, "-qec", command, "/dev/null");
    }
}
