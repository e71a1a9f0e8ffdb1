namespace MailCluster.Remote.Milter;

/// <summary>Aborts a milter conversation. <see cref="MilterClient"/> converts it to a Failed verdict.</summary>
internal sealed class MilterFaultException(MilterFault fault, string problem) : Exception(problem)
{
    public MilterFault Fault => fault;
}
