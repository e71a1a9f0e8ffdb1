using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared;
using ConnectionVerdict = MailCluster.Actors.Cluster.Wire.ConnectionJudged.Types.Verdict;
using Kind = MailCluster.Actors.Cluster.Wire.Body.KindOneofCase;
using MessageVerdict = MailCluster.Actors.Cluster.Wire.MessageCounted.Types.Verdict;

namespace MailCluster.Actors.Limits;

/// <summary>Converts the messages of <see cref="SourceProtocol"/>. Both methods return null for any other.</summary>
internal static class SourceWire
{
    public static Body? Write(object message) => message switch
    {
        SourceProtocol.Admit(var binding, var connection, var limit, var version) => new()
        {
            AdmitConnection = new() { Binding = binding, Connection = connection, Limit = limit, Version = version },
        },
        Admission verdict => new() { ConnectionJudged = new() { Verdict = Write(verdict) } },
        SourceProtocol.GiveBack back =>
            new() { GiveBackPermit = new() { Connection = back.Connection, Version = back.Version } },
        SourceProtocol.CheckReports => new() { CheckReports = true },
        SourceProtocol.Take take =>
            new() { TakeMessage = new() { Binding = take.Binding, PerMinute = take.PerMinute } },
        RateVerdict.Taken => new() { MessageCounted = new() { Verdict = MessageVerdict.Taken } },
        RateVerdict.Exceeded => new() { MessageCounted = new() { Verdict = MessageVerdict.Exceeded } },
        RateVerdict => new() { MessageCounted = new() },
        SourceProtocol.OweTarpit => new() { OweTarpit = true },
        SourceProtocol.JudgeLogon judge => new() { JudgeLogon = Write(judge.From, isSuccess: false) },
        SourceProtocol.LogonFailed failed => new() { LogonEnded = Write(failed.From, isSuccess: false) },
        SourceProtocol.LogonSucceeded succeeded => new() { LogonEnded = Write(succeeded.From, isSuccess: true) },
        LogonVerdict verdict => new()
        {
            LogonJudged = new()
            {
                DelayMilliseconds = (long)verdict.Delay.TotalMilliseconds,
                IsRefused = verdict.IsRefused,
                IsKnown = verdict.IsKnown,
                IsSuccessRecorded = verdict.IsSuccessRecorded,
            },
        },
        _ => null,
    };

    public static object? Read(Body body) => body.KindCase switch
    {
        Kind.AdmitConnection when body.AdmitConnection is var admit =>
            new SourceProtocol.Admit(admit.Binding, admit.Connection, admit.Limit, admit.Version),
        Kind.ConnectionJudged => body.ConnectionJudged.Verdict switch
        {
            ConnectionVerdict.Admitted => Admission.Admitted,
            ConnectionVerdict.AdmittedOwing => Admission.AdmittedOwing,
            ConnectionVerdict.TooMany => Admission.TooMany,
            _ => Admission.Unreachable,
        },
        Kind.GiveBackPermit => new SourceProtocol.GiveBack(body.GiveBackPermit.Connection, body.GiveBackPermit.Version),
        Kind.CheckReports => SourceProtocol.CheckReports.Instance,
        Kind.TakeMessage => new SourceProtocol.Take(body.TakeMessage.Binding, body.TakeMessage.PerMinute),
        Kind.MessageCounted => body.MessageCounted.Verdict switch
        {
            MessageVerdict.Taken => RateVerdict.Taken,
            MessageVerdict.Exceeded => RateVerdict.Exceeded,
            _ => RateVerdict.Unreachable,
        },
        Kind.OweTarpit => new SourceProtocol.OweTarpit(),
        Kind.JudgeLogon => new SourceProtocol.JudgeLogon(Read(body.JudgeLogon)),
        Kind.LogonEnded when !body.LogonEnded.IsSuccess => new SourceProtocol.LogonFailed(Read(body.LogonEnded)),
        Kind.LogonEnded when Read(body.LogonEnded) is { } from => new SourceProtocol.LogonSucceeded(from),
        Kind.LogonJudged when body.LogonJudged is var judged =>
            new LogonVerdict(TimeSpan.FromMilliseconds(judged.DelayMilliseconds), judged.IsRefused, judged.IsKnown)
            {
                IsSuccessRecorded = judged.IsSuccessRecorded,
            },
        _ => null,
    };

    private static ConnectionVerdict Write(Admission verdict) => verdict switch
    {
        Admission.Admitted => ConnectionVerdict.Admitted,
        Admission.AdmittedOwing => ConnectionVerdict.AdmittedOwing,
        Admission.TooMany => ConnectionVerdict.TooMany,
        _ => ConnectionVerdict.Unreachable,
    };

    private static LogonAttempt Write(SourceKey? from, bool isSuccess) =>
        new() { Source = from is { } source ? LimitKey.Of(source).ToWire() : null, IsSuccess = isSuccess };

    private static SourceKey? Read(LogonAttempt attempt) => LimitKey.Of(attempt.Source)?.ToSource();
}
