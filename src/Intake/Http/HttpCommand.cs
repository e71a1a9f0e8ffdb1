using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Fairness;
using MailCluster.Shared.Sasl;
using Microsoft.AspNetCore.Http;

namespace MailCluster.Intake.Http;

/// <summary>Describes a JMAP or DAV request for the metrics and the slow log. It is a feature of the request.</summary>
internal sealed class HttpCommand
{
    private TimeSpan _slowestCall = TimeSpan.MinValue;

    /// <summary>It becomes a label, so it must come from a fixed set.</summary>
    public string Name { get; set; } = "unknown";

    public SaslIdentity? User { get; private set; }

    /// <summary>Null for a request that is not timed.</summary>
    public Func<SaslIdentity, WorkTurn>? NewTurn { get; init; }

    /// <summary>The request, or a call in it, was wrong or forbidden, whatever the status says.</summary>
    public bool IsRefused { get; set; }

    /// <summary>The server could not do the request or a call in it, whatever the status says.</summary>
    public bool HasFailed { get; set; }

    /// <summary>For a request that is not timed, this returns an instance that nobody reads.</summary>
    public static HttpCommand Of(HttpContext http) => http.Features.Get<HttpCommand>() ?? new();

    /// <summary>Charges the rest of the request to the user who has logged in, and waits for a turn.</summary>
    public ValueTask BeginAsAsync(SaslIdentity? user)
    {
        User = user;
        if (user is not null && CommandWaits.Current is { Turn: null } waits)
        {
            waits.Turn = NewTurn?.Invoke(user);
        }

        return WorkTurn.TakeAsync();
    }

    /// <summary>A request with several calls is named after the slowest one.</summary>
    public void AddCall(string name, TimeSpan duration)
    {
        if (duration > _slowestCall)
        {
            _slowestCall = duration;
            Name = name;
        }
    }
}
