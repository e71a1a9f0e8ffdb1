namespace MailCluster.Conformance;

internal enum Verdict
{
    Pass,

    /// <summary>No MUST check failed, but a SHOULD check failed or some checks could not be run.</summary>
    Partly,
    Fail,

    /// <summary>The probe was skipped. The finding says what it needs, such as an option.</summary>
    NotRun,

    /// <summary>A client cannot observe the requirement.</summary>
    NotObservable,
}
