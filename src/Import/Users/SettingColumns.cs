using MailCluster.Admin.Terms.Plans;

namespace MailCluster.Import.Users;

/// <summary>
/// Decides which columns give a user's plan and recovery address. Other programs export such columns with their own
/// meaning, and a recovery address can reset the password. Their names therefore count only on request.
/// </summary>
internal static class SettingColumns
{
    public const string Option = "--other-column-names";

    private static readonly string[] OwnPlan = ["plan"];
    private static readonly string[] OwnRecovery = ["recovery"];
    private static readonly string[] OtherPlan = ["planname", "serviceplan"];

    private static readonly string[] OtherRecovery =
        ["recoveryaddress", "recoveryemail", "recoverymail", "recoveryemailaddress"];

    private static readonly string[] AnyPlan = [.. OwnPlan, .. OtherPlan];
    private static readonly string[] AnyRecovery = [.. OwnRecovery, .. OtherRecovery];

    public static string[] PlanOf(UserList list) => list.ReadsOtherNames ? AnyPlan : OwnPlan;

    public static string[] RecoveryOf(UserList list) => list.ReadsOtherNames ? AnyRecovery : OwnRecovery;

    /// <summary>Warns of each column that has a value, and that only the option would read.</summary>
    public static void WarnOfIgnored(Table table, UserColumns columns, IEnumerable<Cell[]> rows, UserList list)
    {
        if (list.ReadsOtherNames)
        {
            return;
        }

        Warn(OtherPlan, "plans");
        Warn(OtherRecovery, "recovery addresses that can reset the passwords");

        void Warn(string[] names, string meaning)
        {
            foreach (var column in columns.Find(names).Where(HasValue))
            {
                var heading = columns.Heading(column);
                list.Warn(table.HeaderLine, $"the column {heading} is ignored; to read it as {meaning}, add {Option}");
            }
        }

        bool HasValue(int column) =>
            rows.Any(cells => column < cells.Length && !AddressList.IsAbsent(cells[column].Text));
    }

    /// <summary>Drops the plans of the list if none exists, because the column then has another meaning.</summary>
    /// <param name="plans">The names of the host's plans.</param>
    public static void IgnoreIfNoPlanExists(UserList list, IEnumerable<string> plans)
    {
        var named = list.Users.Select(static user => user.Plan).OfType<string>().Select(PlanText.NameOf).ToHashSet();
        if (named.Count == 0 || named.Overlaps(plans))
        {
            return;
        }

        for (var index = 0; index < list.Users.Count; index++)
        {
            list.Users[index] = list.Users[index] with { Plan = null };
        }

        foreach (var (line, heading) in list.PlanColumns)
        {
            list.Unused.Add(heading);
            list.Warnings.Add(
                new(line, $"the column {heading} is ignored, because none of its values is a plan of this host"));
        }
    }
}
