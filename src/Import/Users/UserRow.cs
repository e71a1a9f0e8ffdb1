using MailCluster.Admin.Operations;
using MailCluster.Shared.Text;

namespace MailCluster.Import.Users;

/// <summary>Turns one row of a table into a user, an alias, or both.</summary>
internal sealed class UserRow(Table table, UserColumns columns, Cell[] cells, int line, UserList list)
{
    private static readonly string[] Domain = ["domain", "domainname"];
    private static readonly string[] KeepsCopy = ["delivertomailboxandforward", "keepcopy"];
    private static readonly string[] RecipientType = ["recipienttypedetails"];
    private static readonly string[] Flags = ["flags"];

    /// <summary>Columns that occur only in tables of mailboxes, not in tables of aliases.</summary>
    private static readonly string[] OfMailbox =
        ["primarysmtpaddress", "userprincipalname", .. UserColumns.MailboxForwarding];

    public void Take()
    {
        var faults = list.Faults.Count;
        if (Address() is not { } address)
        {
            return;
        }

        var (isDisabled, targets, further) = (IsDisabled(address), Targets(address), FurtherAddresses(address));
        var password = Password(address);
        var quota = columns.Find(QuotaCell.Columns) is [var at, ..]
            ? QuotaCell.Read(Value(at), columns.Heading(at), line, list)
            : null;
        if (list.Faults.Count > faults)
        {
            return;
        }

        var isUser = targets.Count == 0 || Filled(UserColumns.Password).Any() || columns.Find(OfMailbox).Length > 0;

        // A no-break space, as in text from a web page, would create a second tenant whose name looks the same.
        list.Tenant = Filled(UserColumns.Tenant).Select(Value).FirstOrDefault()?.Replace('\u00A0', ' ');
        if (isUser)
        {
            list.AddUser(line, address, password, isDisabled, quota, FullName(), row => row with
            {
                Plan = First(SettingColumns.PlanOf(list)),
                Language = First(UserColumns.Language),
                Recovery = First(SettingColumns.RecoveryOf(list)),
            });
            AddLoginNames();
            if (!HasStatus())
            {
                list.WithoutStatus.Add(list.LineOffset + line);
            }
        }

        if (targets.Count > 0 && isDisabled)
        {
            list.Warn(line, $"the {(isUser ? "forwarding of" : "alias")} {address} is disabled, so it is left out");
        }
        else if (targets.Count > 0)
        {
            list.AddAlias(line, address, targets, merges: !isUser);
        }

        foreach (var other in isUser || !isDisabled ? further : [])
        {
            list.AddFurtherAddress(line, other, address);
        }

        list.Tenant = null;
    }

    private void AddLoginNames()
    {
        foreach (var name in Filled(LoginNameColumns.Names).Select(Value).SelectMany(LoginNameColumns.Read))
        {
            list.AddLoginName(line, name);
        }
    }

    private string Value(int column) => SpreadsheetText.Unescape(cells[column].Text.Trim());

    private string? First(string[] names) => Filled(names).Select(Value).FirstOrDefault();

    private IEnumerable<int> Filled(string[] names) =>
        columns.Find(names).Where(column => !AddressList.IsAbsent(Value(column)));

    /// <summary>Next to a first name, the column "name" holds the last name or the whole name.</summary>
    private string FullName()
    {
        var (whole, first, last) = (Of(UserColumns.FullName), Of(UserColumns.FirstName), Of(UserColumns.LastName));
        var isLastName = columns.Find(UserColumns.LastName) is [] && columns.Find(UserColumns.FullName) is [var only]
            && columns.Name(only) == "name" && !$" {whole} ".Contains($" {first} ", StringComparison.Ordinal);
        return isLastName ? $"{first} {whole}" : whole ?? $"{first} {last}";

        string? Of(string[] names) =>
            columns.Find(names).Select(Value).FirstOrDefault(static text => text is not ("" or "NULL" or @"\N"));
    }

    /// <summary>Prefers a whole address to a bare name. Returns null after adding a fault or a warning.</summary>
    private string? Address()
    {
        int[] filled = [.. columns.Find(UserColumns.Address).Where(at => Value(at) is not ("" or "NULL" or @"\N"))];
        int[] whole = [.. filled.Where(column => Value(column).Contains('@'))];
        if (filled.Length == 0)
        {
            list.Fault(line, "it has no address");
            return null;
        }

        var chosen = columns.Use(whole.FirstOrDefault(filled[0]));
        var name = Value(chosen);
        name = name.StartsWith("smtp:", StringComparison.OrdinalIgnoreCase) ? name[5..] : name;
        if (name.Contains("#EXT#@", StringComparison.OrdinalIgnoreCase)
            || whole.Any(column => Value(column).Contains("#EXT#@", StringComparison.OrdinalIgnoreCase)))
        {
            list.Warn(line, $"{name} is a guest in Microsoft 365 and has no mailbox there, so it is left out");
            return null;
        }

        if (whole.Skip(1).FirstOrDefault(column => !IsSame(Value(column), name), -1) is >= 0 and var other)
        {
            var both = $"{columns.Heading(chosen)} is {name}, but {columns.Heading(other)} is {Value(other)}";
            if (columns.Name(chosen) is not ("address" or "primarysmtpaddress")
                && columns.Name(other) != "userprincipalname")
            {
                list.Fault(line, $"{both}; rename the column with the mailbox's address to \"address\"");
                return null;
            }

            list.Warn(line, $"{both}; the first is the address and the login name");
        }

        // iRedMail writes a catch-all as the bare domain.
        var domain = name.Contains('@') ? -1 : Filled(Domain).FirstOrDefault(at => Value(at).Contains('.'), -1);
        return list.Complete(
            line,
            domain < 0 ? name : $"{(IsSame(name, Value(domain)) ? "" : name)}@{Value(columns.Use(domain))}");
    }

    private bool HasStatus() =>
        columns.Find(AccountStatus.Columns).Length > 0 || (table.Separator == '|' && columns.Find(Flags).Length > 0);

    private bool IsDisabled(string address)
    {
        var (disabled, protocols) = (new List<int>(), 0);
        foreach (var column in columns.Find(AccountStatus.Columns))
        {
            var verdict = AccountStatus.IsDisabled(columns.Name(column), Value(column));
            protocols += AccountStatus.IsOfProtocol(columns.Name(column)) ? 1 : 0;
            if (verdict is null)
            {
                var value = Value(column).Length == 0 ? "empty" : $"\"{Value(column)}\"";
                list.Fault(line, $"{columns.Heading(column)} is {value}, which does not say whether {address} is "
                    + (columns.Name(column).Contains("status", StringComparison.Ordinal)
                        ? "enabled; write active or disabled" : "enabled; write true or false"));
            }
            else if (verdict.Value)
            {
                disabled.Add(column);
            }
        }

        // Exchange disables the account of every shared mailbox, but the mailbox receives mail.
        if (!Filled(UserColumns.Password).Any() && Filled(RecipientType).Any(column =>
            Value(columns.Use(column)) is "SharedMailbox" or "RoomMailbox" or "EquipmentMailbox"))
        {
            disabled.RemoveAll(column => columns.Name(column)
                is "accountdisabled" or "exchangeuseraccountcontrol" or "blockcredential" or "accountenabled");
        }

        if (disabled.Count > 0 && disabled.Count < protocols
            && disabled.TrueForAll(column => AccountStatus.IsOfProtocol(columns.Name(column))))
        {
            var names = string.Join(" and ", disabled.Select(columns.Heading));
            list.Warn(line, $"{names} of {address} is not imported: a user may use every protocol");
            return false;
        }

        return disabled.Count > 0 || PleskFlags().AsSpan().ContainsAny('A', 'D');
    }

    /// <summary>In Plesk's mail_auth_view, A and D mean a disabled account or domain, and E a hash.</summary>
    private string PleskFlags() =>
        table.Separator == '|' ? string.Concat(columns.Use(Flags).Select(Value)) : "";

    private string? Password(string address)
    {
        int[] given = [.. columns.Find(UserColumns.Password).Where(column => Value(column).Length > 0)];
        if (given.Length == 0)
        {
            return null;
        }

        var column = Filled(UserColumns.Password).FirstOrDefault(given[0]);
        var (cell, name) = (cells[column], columns.Name(column));
        var scheme = name == "nthash" ? "NTLM"
            : UserColumns.Hash.Contains(name) || PleskFlags().Contains('E') ? null : ExportedPassword.Plain;
        var password = ExportedPassword.Read(cell.Text, scheme, line, address, list);
        if (!ExportedPassword.IsClear(password))
        {
            return password;
        }

        if (table.HasOwnSpaces(cell, cells))
        {
            list.Fault(line, $"the password of {address} has a space at its start or end; "
                + "remove the space, or put the password in quotes if the space is part of it");
        }
        else if (table.Separator == '\t' && !cell.IsQuoted && password != cell.Text && list.PasswordScheme is null
            && cell.Text.Contains(@"\\", StringComparison.Ordinal))
        {
            list.Fault(line, $"the password of {address} has two backslashes, which mysql and psql write for one; "
                + "correct it, and write {PLAIN} before it");
        }

        return password;
    }

    private List<string> Targets(string address)
    {
        var targets = new List<string>();
        foreach (var column in Filled(UserColumns.Targets))
        {
            if (columns.Name(column) == "forwardingaddress" && !Value(column).Contains('@'))
            {
                list.Fault(line, $"{columns.Heading(column)} is the name {Value(column)}; write that user's address");
                continue;
            }

            targets.AddRange(AddressList.Read(Value(column), line, list) ?? []);
        }

        // PostfixAdmin delivers to "name#domain@autoreply.domain" while a user is on vacation.
        var vacation = address.Replace('@', '#') + "@";
        if (targets.RemoveAll(target => target.StartsWith(vacation, StringComparison.OrdinalIgnoreCase)) > 0)
        {
            list.Warn(line, $"the vacation reply of {address} is left out; set it with \"user reply\"");
            return targets.Count > 0 ? targets : [address];
        }

        if (!Filled(UserColumns.Targets).Any() && columns.Find(UserColumns.Password).Length == 0
            && columns.Find(UserColumns.Targets).Any(column => columns.Name(column) is "goto" or "destination"))
        {
            list.Fault(line, $"the alias {address} has no target");
        }

        foreach (var column in columns.Use(KeepsCopy).Where(column => targets.Count > 0 && Value(column).Length > 0))
        {
            var keeps = AccountStatus.Boolean(Value(column));
            targets.AddRange(keeps == true ? [address] : []);
            if (keeps is null)
            {
                list.Fault(line, $"{columns.Heading(column)} is \"{Value(column)}\"; write true or false");
            }
        }

        return targets;
    }

    private List<string> FurtherAddresses(string address)
    {
        // If Exchange's address list is present, its Alias column is only a nickname that receives no mail.
        var hasList = Filled(UserColumns.ProxyAddresses).Any();
        return
        [
            .. Filled(UserColumns.Aliases)
                .Where(column => !hasList || columns.Name(column) != "alias" || Value(column).Contains('@'))
                .SelectMany(column => AddressList.Read(Value(column), line, list) ?? [])
                .Select(alias => alias.Contains('@') ? alias : alias + address[address.LastIndexOf('@')..])
                .Where(alias => !IsSame(alias, address)).DistinctBy(DomainName.FoldAddress),
        ];
    }

    private static bool IsSame(string one, string other) =>
        DomainName.FoldAddress(one).Equals(DomainName.FoldAddress(other), StringComparison.OrdinalIgnoreCase);
}
