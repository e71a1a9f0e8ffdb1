namespace MailCluster.Import.Users;

/// <summary>
/// Reads users and aliases from a <see cref="Table"/>, skipping titles, comments and repeated headings.
/// </summary>
internal static class CsvUsers
{
    /// <summary>True if the text is a table of aliases, and not in the form of virtual(5).</summary>
    public static bool HasTargets(string text)
    {
        var lines = TextFile.Lines(text);
        return Table.Find(lines) is { } table && !IsComment(table.Header)
            && !lines.Take(table.HeaderLine).Any(static line => line.Contains('@') || line.Contains(':'))
            && new UserColumns(Array.ConvertAll(table.Header, static cell => cell.Text))
                .Find(UserColumns.Targets).Length > 0;
    }

    public static void Read(string text, UserList list)
    {
        var lines = TextFile.Lines(text);
        if (Table.Find(lines) is not { } table)
        {
            var first = Array.FindIndex(lines, static line => !string.IsNullOrWhiteSpace(line));
            list.Fault(
                Math.Max(first, 0) + 1, first < 0 ? "the file is empty" : ExplainMissingHeader(lines[first].Trim()));
            return;
        }

        var columns = new UserColumns(Array.ConvertAll(table.Header, static cell => cell.Text.Trim()));
        var addresses = columns.Find(UserColumns.Address);
        if (addresses.Concat(columns.Find(UserColumns.Password)).Concat(columns.Find(UserColumns.Tenant))
            .Concat(columns.Find(QuotaCell.Columns)).GroupBy(columns.Name)
            .FirstOrDefault(static same => same.Count() > 1) is { } twice)
        {
            list.Fault(table.HeaderLine, $"two columns are called {columns.Heading(twice.First())}; rename one");
            return;
        }

        foreach (var (line, cells) in table.Titles)
        {
            if (addresses.Any(at => at < cells.Length && IsAddress(cells[at].Text)) && !IsComment(cells)
                && (cells.Length >= columns.Count || IsAddress(cells[0].Text)))
            {
                list.Fault(line, $"this row is above the column names in line {table.HeaderLine}; move it below them");
            }
            else if (!IsComment(cells))
            {
                list.Warn(line, "skipped as a title, because it is above the column names");
            }
        }

        _ = columns.Use(addresses[0]);
        _ = columns.Use(UserColumns.Tenant);
        _ = columns.Find(QuotaCell.Columns) is [var quota, ..] ? columns.Use(quota) : 0;
        foreach (var names in (string[][])
            [
                UserColumns.Password, UserColumns.Aliases, UserColumns.Targets, AccountStatus.Columns,
                UserColumns.FullName, UserColumns.FirstName, UserColumns.LastName, UserColumns.Language,
                SettingColumns.PlanOf(list), SettingColumns.RecoveryOf(list),
            ])
        {
            _ = columns.Use(names);
        }

        if (list.LoginNames is not null)
        {
            _ = columns.Use(LoginNameColumns.Names);
        }

        var usersBefore = list.Users.Count;
        var rows = table.ReadRows(list);
        foreach (var (line, cells) in rows)
        {
            Take(table, columns, cells, line, list);
        }

        if (list.Users.Count > usersBefore)
        {
            SettingColumns.WarnOfIgnored(table, columns, rows.Select(static row => row.Cells), list);
            list.PlanColumns.AddRange(columns.Find(SettingColumns.PlanOf(list))
                .Select(column => (list.LineOffset + table.HeaderLine, columns.Heading(column))));
        }

        list.CheckFurtherAddresses();
        list.Unused.AddRange(columns.Unused);
    }

    private static void Take(Table table, UserColumns columns, Cell[] cells, int line, UserList list)
    {
        var isWhole = cells.Length >= columns.Count
            && cells[columns.Count..].All(static cell => string.IsNullOrWhiteSpace(cell.Text));
        if (isWhole && table.Header.Index().All(heading => heading.Item.Text == cells[heading.Index].Text))
        {
            // Concatenated exports repeat the row of column names.
            return;
        }

        if (IsComment(cells) && !(isWhole && columns.Find(UserColumns.Password).Contains(0)))
        {
            if (isWhole && !columns.Find(UserColumns.Address).Contains(0))
            {
                list.Fault(line, "the row begins with #; remove it if it is a comment, or put that value in quotes");
            }
            else
            {
                list.Warn(line, "skipped as a comment, because it begins with #");
            }
        }
        else if (!isWhole)
        {
            list.Fault(line, $"it has {cells.Length} columns, the row of column names has {columns.Count}");
        }
        else
        {
            new UserRow(table, columns, cells, line, list).Take();
        }
    }

    private static bool IsComment(Cell[] cells) => cells is [{ IsQuoted: false, Text: ['#', ..] }, ..];

    private static bool IsAddress(string text) => text.Contains('@') && !text.Trim().Contains(' ');

    private static string ExplainMissingHeader(string first) => first switch
    {
        ['{' or '[' or '<', ..] => "the file is JSON, XML or HTML; export it as CSV",
        _ when first.StartsWith("dn:", StringComparison.Ordinal) => "the file is LDIF; export it as CSV",
        ['-', '-', ' ', ..] or ['/', '*', ..] or ['I', 'N', 'S', 'E', 'R', 'T', ' ', ..] =>
            "the file is an SQL dump; export the table as CSV",
        _ when first.Contains('@') => "the first line has to name the columns, such as address,password,aliases",
        _ => "no column is called address, email or username; columns are separated by commas, semicolons, tabs or |",
    };
}
