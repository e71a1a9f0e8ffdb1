namespace MailCluster.Admin.Migration.Moves;

/// <summary>The times of a Maildir's file and of its message here, in Unix seconds.</summary>
/// <param name="Modified">The modification time of the file.</param>
/// <param name="Named">The time of delivery in the file's name, or 0.</param>
/// <param name="Arrived">The arrival date here.</param>
internal readonly record struct MessageTimes(long Modified, long Named, long Arrived);

/// <summary>
/// Recognizes the files of a Maildir whose time is that of a copy, as after "cp -r". The passes and the verification
/// must agree on this, or the verification would demand a date that no pass sets.
/// </summary>
internal sealed class CopiedTimes
{
    private const long SecondsPerDay = 24 * 60 * 60;

    /// <summary>A delivery names its file, and finishes writing it within this time.</summary>
    private const long DeliverySecondsMax = 60;

    /// <summary>A copy writes each file within this time of the one before, also over a slow link.</summary>
    private const long PauseSecondsMax = 5 * 60;

    private readonly bool _isCopiedAsWhole;

    /// <param name="files">The modification times of all messages of the Maildir.</param>
    /// <param name="pairs">The messages that are here too.</param>
    public CopiedTimes(IEnumerable<long> files, IEnumerable<MessageTimes> pairs) =>
        _isCopiedAsWhole = IsCopiedAsWhole([.. files.Order()], pairs);

    /// <summary>Returns true if the date here is to be trusted more than the time of the file.</summary>
    public bool HasTimeOfCopy(MessageTimes times)
    {
        var contradictsName = times.Named > 0
            && times.Modified - times.Named > SecondsPerDay && times.Arrived - times.Named <= SecondsPerDay;
        return contradictsName || (_isCopiedAsWhole && MayHaveTimeOfCopy(times));
    }

    /// <summary>A copy makes a time later. A time that the file's name confirms is that of the delivery.</summary>
    private static bool MayHaveTimeOfCopy(MessageTimes times)
    {
        var distance = Math.Abs(times.Modified - times.Named);
        var isConfirmedByName = distance <= DeliverySecondsMax && distance < Math.Abs(times.Arrived - times.Named);
        return times.Modified > times.Arrived && !isConfirmedByName;
    }

    /// <summary>In a copy, most files were written in one run, and mail had arrived before that run began.</summary>
    private static bool IsCopiedAsWhole(List<long> sorted, IEnumerable<MessageTimes> pairs)
    {
        if (sorted.Count == 0)
        {
            return false;
        }

        var inFirstRun = 1;
        while (inFirstRun < sorted.Count && sorted[inFirstRun] - sorted[inFirstRun - 1] <= PauseSecondsMax)
        {
            inFirstRun++;
        }

        var start = sorted[0];
        var older = pairs.Where(times => times.Arrived < start && MayHaveTimeOfCopy(times)).ToList();

        // A single message that is slightly older may just be the first of a burst, with a wrong date.
        var hasOlderMail = older.Count > 1 || older.Exists(times => start - times.Arrived > PauseSecondsMax);
        return hasOlderMail && inFirstRun * 2 > sorted.Count;
    }
}
