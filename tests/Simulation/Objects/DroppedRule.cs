namespace MailCluster.Simulation.Objects;

/// <summary>A rule of decision 57, 99 or 100 that a run leaves out, to show that the run would notice.</summary>
public enum DroppedRule
{
    None,
    TheCommitTakesTheRow,
    NamesAreRandom,
    DeletionWaitsForBackups,
    AClaimRestartsTheWait,
    OnlyTheOwnerDeletes,
    OrphansAreReleased,
    OnlyAnEmptyPackIsReleased,
    AReplacedPackWaitsForBackups,
    APackIsReadBack,
    TheAuditKnowsPacks,
    AFailedReadOnlySuspects,
    AFaultMustLastADay,
    OnlyHealthyTimeCounts,
    ASuccessEndsTheFault,
    EarlierPlacesAreTried,
}
