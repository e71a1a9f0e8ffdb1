using System.Text;
using MailCluster.Import;
using MailCluster.Import.Users;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>
/// Tests exports from real systems, including values that must not be guessed. A result is written as one line: users
/// as address=password ("off" if suspended), aliases as address>targets, and the lines with warnings and errors.
/// </summary>
public sealed class UserExportTests
{
    private const string Both = "a@x={PLAIN}one b@x={PLAIN}two";

    [Theory]
    [InlineData("address,password\ra@x,one\rb@x,two\r")]
    [InlineData("address,password\r\r\na@x,one\r\r\n  \r\n,\nb@x,two\u001A")]
    [InlineData("address, password\na@x, one\nb@x, \"two\" \n")]
    [InlineData("address,password\n a@x , one \nb@x\u00A0,\u00A0two\n")]
    [InlineData("\"sep=;\"\n E-MAIL ;Password [Required];\na@x;one;\nb@x;two;;\n")]
    [InlineData("#TYPE Selected.User\n\"Mail\",\"Pwd\"\n\"a@x\",\"one\"\n\uFEFF\"Mail\",\"Pwd\"\n\"b@x\",\"two\"\n")]
    [InlineData("# address,password\na@x,one\nb@x,two\n")]
    [InlineData("```csv\naddress,password\na@x,one\nb@x,two\n```\n")]
    [InlineData("name, first;address;password\nA, a;a@x;one\nB, b;b@x;two\n")]
    [InlineData("name\tusername\tpassword\n5\" disk\ta@x\tone\n3\" disk\tb@x\ttwo\n")]
    [InlineData(" username | password \n----------+----------\n a@x      | one\n b@x      | two\n(2 rows)\n\n")]
    [InlineData("+--+--+\n| email | password |\n+--+--+\n| a@x | one |\n| b@x | two |\n+--+--+\n2 rows in set (0.0 sec)\n")]
    [InlineData("User Name,Address,Password\na@x,1 Main St,one\nb@x,,two\n")]
    public void The_layout_of_a_table_makes_no_difference(string text)
    {
        Assert.False(PasswdFile.IsOne(text));
        Assert.Equal(Both, Csv(text));
    }

    [Theory]
    [InlineData("Mailbox\n\naddress,password\na@x,one\nb@x,two\n", Both + " warning:1")]
    [InlineData("Date: 1 May\nExported by,admin@x\nLogin,\nemail,password\na@x,one\nb@x,two\n",
        Both + " warning:1 warning:2 warning:3")]
    [InlineData("address,password\na@x,one\n#c@x,three\n# a remark\nb@x,two\n", Both + " warning:3 warning:4")]
    [InlineData("a@x,one\naddress,password\nb@x,two\n", "b@x={PLAIN}two fault:1")]
    [InlineData("name,address\n#Ann,a@x\n", "fault:2")]
    [InlineData("address,name\na@x,5\" disk\nb@x,3\" disk\nc@x,\"C\"\n", "fault:2")]
    [InlineData("address,password,password\na@x,one,two\n", "fault:1")]
    [InlineData("username,email\na@x,private@y\n", "fault:2")]
    [InlineData("address\na\u200B@x\n", "fault:2")]
    [InlineData("address,password\nNULL,one\n", "fault:2")]
    public void No_line_is_dropped_silently(string text, string expected)
    {
        Assert.False(PasswdFile.IsOne(text));
        Assert.Equal(expected, Csv(text));
    }

    [Theory]
    [InlineData("NULL")]
    [InlineData(@"\N")]
    [InlineData("(null)")]
    [InlineData("n/a")]
    [InlineData("#N/A")]
    [InlineData("N.A.")]
    [InlineData("#NULL#")]
    [InlineData("EXPIRED")]
    [InlineData("****")]
    [InlineData("{PLAIN}****")]
    [InlineData("se****23")]
    [InlineData("••••")]
    [InlineData("x")]
    [InlineData("!!")]
    [InlineData("*LK*")]
    [InlineData("<hidden>")]
    [InlineData("System.Security.SecureString")]
    [InlineData("!$6$salt$hash")]
    [InlineData("*LOCKED*$6$salt$hash")]
    [InlineData("!{SSHA}abc=")]
    [InlineData("{CRYPT}!$1$salt$hash")]
    [InlineData("{crypt}x")]
    public void A_placeholder_or_a_locked_hash_is_no_password(string value)
    {
        Assert.Equal("a@x= warning:2", Csv($"address,password\na@x,{value}\n"));
        Assert.Equal("a@x= warning:1", Passwd($"a@x:{value}:\n"));
    }

    [Theory]
    [InlineData("5ebe2294ecd0e0f08eab7690d2a6ee69")]
    [InlineData("*14E65567ABDB5135D0CFD9A70B3032C179A49EE7")]
    [InlineData("5en6G6MezRroT3XKqkdPOmY/BfQ=")]
    [InlineData("$y$j9T$saltsaltsalt$hashhashhash")]
    [InlineData("$AES-128-CBC$aXZpdml2aXY=$ZGF0YWRhdGE=")]
    [InlineData("pbkdf2_sha256$260000$saltsalt$hashhash")]
    [InlineData("abNANd1rDfiNc")]
    [InlineData("1.23457E+11")]
    [InlineData("Gr\uFFFDn")]
    [InlineData(" secret")]
    [InlineData("'NULL'")]
    [InlineData("“secret”")]
    [InlineData("'0012345")]
    [InlineData("'=secret")]
    public void An_ambiguous_password_is_refused(string value) =>
        Assert.Equal("fault:2", Csv($"address,password\na@x,{value}\n"));

    [Theory]
    [InlineData("{PLAIN}NULL", "{PLAIN}NULL")]
    [InlineData("{PLAIN}se***ret", "{PLAIN}se***ret")]
    [InlineData("{PLAIN}'secret'", "{PLAIN}'secret'")]
    [InlineData("'tis2secret", "{PLAIN}'tis2secret")]
    [InlineData("\" spaced \"", "{PLAIN} spaced ")]
    [InlineData("!Summer24", "{PLAIN}!Summer24")]
    [InlineData("$uper$ecret", "{PLAIN}$uper$ecret")]
    [InlineData("Summer2024abc", "{PLAIN}Summer2024abc")]
    [InlineData(" $6$salt$hash ", "$6$salt$hash")]
    public void A_real_password_is_kept(string value, string password) =>
        Assert.Equal($"a@x={password}", Csv($"address,password\na@x,{value}\n"));

    [Theory]
    [InlineData("active", "t|1|Yes|WAHR", "f|0|N|2|FALSE|disabled", "|NULL|3|maybe")]
    [InlineData("Block credential", "False|", "True", "perhaps")]
    [InlineData("suspended_login", "0|NULL", "1", "2")]
    [InlineData("Status [READ ONLY]", "Active", "Suspended|Archived", "0|1|")]
    [InlineData("Login allowed", "yes", "no", "maybe")]
    [InlineData("deactivated", "no|", "yes", "maybe")]
    [InlineData("state", "active|1|NY|", "disabled|off|false", "0")]
    [InlineData("deleted_at", "|NULL|0|0000-00-00 00:00:00", "2024-05-01 10:00:00|1714557600", "maybe")]
    [InlineData("userAccountControl", "512", "514|66050", "x")]
    public void A_disabled_user_stays_disabled(string column, string enabled, string disabled, string unknown)
    {
        Assert.All(enabled.Split('|'), value => Assert.Equal("a@x=", Csv($"address,{column}\na@x,{value}\n")));
        Assert.All(disabled.Split('|'), value => Assert.Equal("a@x=off", Csv($"address,{column}\na@x,{value}\n")));
        Assert.All(unknown.Split('|'), value => Assert.Equal("fault:2", Csv($"address,{column}\na@x,{value}\n")));
    }

    [Theory]
    [InlineData("SMTP:a@x X500:/o=First Org/ou=Some Group (FY)/cn=a smtp:s+t@x")]
    [InlineData("X400:C=US;A= ;P=Org;S=Smith;;SMTP:a@x;SIP:a@y;SPO:SPO_1@SPO_2;smtp:s+t@x")]
    [InlineData("SMTP:a@x+smtp:s+t@x+sip:a@y")]
    [InlineData("{smtp:s+t@x, SMTP:a@x, smtp:S+T@x}")]
    [InlineData("[\"\"SMTP:a@x\"\", \"\"smtp:s+t@x\"\"]")]
    [InlineData("sip:a@y, Sales Team <s+t@x>")]
    public void All_mail_addresses_of_an_Exchange_mailbox_are_kept(string addresses) => Assert.Equal(
        "a@x= s+t@x>a@x", Csv($"Alias,PrimarySmtpAddress,EmailAddresses\nnickname,a@x,\"{addresses}\"\n"));

    [Theory]
    [InlineData("PrimarySmtpAddress,EmailAddresses\na@x,Microsoft.Exchange.Data.ProxyAddressCollection\n", "fault:2")]
    [InlineData("PrimarySmtpAddress,EmailAddresses\na@x,\"{smtp:b@x, smtp:c@x...}\"\n", "fault:2")]
    [InlineData("PrimarySmtpAddress,Alias\na@x,b\nb@x,\n", "a@x= b@x= b@x>a@x fault:2")]
    [InlineData("PrimarySmtpAddress,ForwardingAddress\na@x,corp/Users/Bob\n", "fault:2")]
    [InlineData("PrimarySmtpAddress,ForwardingSmtpAddress,DeliverToMailboxAndForward\n"
        + "a@x,smtp:a@y,True\nb@x,smtp:b@y,False\n", "a@x= b@x= a@x>a@y,a@x b@x>b@y")]
    [InlineData("PrimarySmtpAddress,AccountDisabled,RecipientTypeDetails\n"
        + "a@x,True,UserMailbox\nb@x,True,SharedMailbox\n", "a@x=off b@x=")]
    [InlineData("userPrincipalName,mail\na@y,a@x\nb@x,\nc_z#EXT#@y,c@z\n", "a@x= b@x= warning:2 warning:4")]
    [InlineData("address,goto,active\na@x,\"a@x,a#x@autoreply.x\",t\nb@x,c@y,f\n", "a@x>a@x warning:2 warning:3")]
    [InlineData("address,goto\na@x,null@localhost\nb@x,\n", "fault:2 fault:3")]
    [InlineData("address,forwarding,domain\nl@x.t,a@y,x.t\nl@x.t,b@y,x.t\nx.t,c@y,x.t\n", "l@x.t>a@y,b@y *@x.t>c@y")]
    [InlineData("username,enableimap,enablesmtp\na@x,0,0\nb@x,1,0\n", "a@x=off b@x= warning:3")]
    [InlineData("mail_name,domain,aliases,forward\na,x.t,NULL,\\N\n", "a@x.t=")]
    [InlineData("Contents:\n+-+\n| address |flags| password |\n+-+\n| a@x | | one |\n| b@x | A | two |\n+-+\n"
        + "Flags\n\tA - account disabled\n", Both + "off warning:1")]
    public void Exports_keep_their_mailboxes_and_forwardings(string text, string expected) =>
        Assert.Equal(expected, Csv(text));

    [Theory]
    [InlineData("a:$6$s$h\r b : $6$s$i \r", "a@d=$6$s$h b@d=$6$s$i")]
    [InlineData("  # old\na:$6$s$h::::::x=y\tnologin=1\nb:$6$s$h:NoLogin\n", "a@d=$6$s$hoff b@d=$6$s$hoff warning:2")]
    [InlineData("a:$6$s$h:1:1::/h:/usr/sbin/nologin\n", "a@d=$6$s$h")]
    [InlineData("a:$6$s$h:9:0:99999:7::1:\nb:$6$s$h:9:0:99999:7::20000:\n", "a@d=$6$s$hoff b@d=$6$s$h")]
    [InlineData("a:{PLAIN}one \nb:{PLAIN}t:wo\n", "fault:1 fault:2")]
    [InlineData("a:$6$s$h::::::allow_nets=192.0.2.0/24\n", "a@d=$6$s$h warning:1")]
    public void A_passwd_file_keeps_its_locks(string text, string expected)
    {
        Assert.True(PasswdFile.IsOne(text));
        Assert.Equal(expected, Passwd(text));
    }

    [Theory]
    [InlineData("a:b\rc : d, \\e # old\r", "a@d>b@d c@d>d@d,e@d")]
    [InlineData("  a@x b@x,\n    c@x\n  d@x Eve <e@x>\n", "a@x>b@x,c@x d@x>e@x")]
    [InlineData("a@x b@x\n c@x d@x\n", "a@x>b@x,c@x,d@x warning:2")]
    [InlineData("x.test anything\njohn.doe john\n", "john.doe@d>john@d warning:1")]
    [InlineData("*: :fail: No Such User Here\n", "warning:1")]
    [InlineData("", "warning:1")]
    [InlineData("a b\na b\na c\n", "a@d>b@d fault:3")]
    [InlineData("a: b, :include:/etc/list\n", "fault:1")]
    [InlineData("a :include:/etc/list\n", "fault:1")]
    [InlineData("a: :fail: Gone\n", "fault:1")]
    [InlineData("*: :blackhole:\n", "fault:1")]
    [InlineData("a@x error:nouser No such user\n", "fault:1")]
    [InlineData("a: b, |procmail\n", "fault:1")]
    [InlineData("a: \"|/bin/list post\"\n", "fault:1")]
    [InlineData("a: /dev/null\n", "fault:1")]
    [InlineData("@x %1@y\n", "fault:1")]
    [InlineData("/^a.*@x$/ b@x\n", "fault:1")]
    [InlineData("a@x = b@x\n", "fault:1")]
    [InlineData("a@x REJECT gone\n", "fault:1")]
    public void Only_addresses_in_an_alias_file_become_targets(string text, string expected)
    {
        Assert.False(CsvUsers.HasTargets(text));
        Assert.Equal(expected, Read(list => VirtualAliases.Read(text, list), "d"));
    }

    [Theory]
    [InlineData("PK\u0003\u0004", "workbook")]
    [InlineData("\0\0\0\0\0\0\0\0\0\0\0\0a\u0015\u0006", "not a text file")]
    [InlineData("a\rb\r\u00FC", "line 3 is not UTF-8")]
    [InlineData("\u00FF\u00FEa\0\n\0b", "is not UTF-16")]
    public void A_file_that_is_not_Unicode_text_is_refused_with_the_cause(string bytes, string cause) =>
        Assert.Contains(
            cause, Assert.Throws<SourceFault>(() => TextFile.Decode(Encoding.Latin1.GetBytes(bytes))).Message,
            StringComparison.Ordinal);

    [Fact]
    [Trait("Tier", "full")]
    public void Any_text_gives_rows_or_faults()
    {
        string[] pieces = ["a@x", ",", ";", "|", "\t", "\"", " ", "\n", "\r", ":", "#", "smtp:", "<", ">", "{", "}", "\\", "\0"];
        var random = new Random(TestSeed.Get(4711));
        for (var run = 0; run < 2000; run++)
        {
            var text = string.Concat(random.GetItems(pieces, random.Next(12)));

            Assert.StartsWith(
                "f@x=", Csv("address,password,aliases,targets\nf@x,,,\n" + text), StringComparison.Ordinal);
            Assert.StartsWith("f@x=", Passwd("f@x:\n" + text), StringComparison.Ordinal);
            Assert.Contains("f@x>g@x", Read(list => VirtualAliases.Read("f@x g@x\nh" + text, list), "d"),
                StringComparison.Ordinal);
            Assert.Contains("fault:", Csv(text), StringComparison.Ordinal);
        }
    }

    private static string Csv(string text) => Read(list => CsvUsers.Read(text, list), null);

    private static string Passwd(string text) =>
        Read(list => PasswdFile.Read(text, list, DateTimeOffset.UnixEpoch.AddDays(10_000)), "d");

    private static string Read(Action<UserList> read, string? domain)
    {
        var list = new UserList(domain);
        read(list);
        return string.Join(' ', [
            .. list.Users.Select(user => $"{user.Address}={user.Password}{(user.Suspended ? "off" : "")}"),
            .. list.Aliases.Select(alias => $"{alias.Address}>{string.Join(',', alias.Targets)}"),
            .. list.Warnings.Select(warning => $"warning:{warning.Line}"),
            .. list.Faults.Select(fault => $"fault:{fault.Line}")]);
    }
}
