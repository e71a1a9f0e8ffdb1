namespace MailCluster.Import.Recognition;

/// <summary>Says whether the mail of one <see cref="Candidate.Origin"/> is an earlier copy of the source.</summary>
internal enum Kinship
{
    /// <summary>It is not. An equal message in the same folder is still not copied again.</summary>
    None,

    /// <summary>At least half of it is at the source. Flags and moves are followed, but nothing is deleted.</summary>
    Likely,

    /// <summary>UIDs or file names prove it, so what the source lacks was deleted there.</summary>
    Proven,
}
