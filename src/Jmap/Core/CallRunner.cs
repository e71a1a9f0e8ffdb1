using MailCluster.Actors;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Storage;
using MailCluster.Intake.Http;

namespace MailCluster.Jmap.Core;

/// <summary>Runs the method calls of a request in order (RFC 8620 §3).</summary>
internal sealed class CallRunner(JmapFeatures features, JmapMetrics metrics, TimeProvider time, ILogger<CallRunner> log)
{
    private readonly Dictionary<string, JmapMethod> _methods =
        features.All.SelectMany(static feature => feature.Methods).ToDictionary(static method => method.Name);

    public Dictionary<string, Capability> Capabilities { get; } =
        features.All.SelectMany(static feature => feature.Capabilities).ToDictionary(static one => one.Uri);

    public async ValueTask<List<Invocation>> RunAsync(JmapRequest request, Invocation[] calls)
    {
        var responses = new List<Invocation>();
        for (var next = 0; next < calls.Length; next++)
        {
            await WorkTurn.TakeAsync();
            request.Aborted.ThrowIfCancellationRequested();

            // This is null unless the client saves a draft in two calls, which must then run as one.
            var joined = SplitSave.Join(calls.AsSpan(next));
            var call = joined ?? calls[next];
            await RunCallAsync(request, call, responses);

            // Later calls must keep the drafts that these Emails may replace. The method records that itself, but the
            // call may have failed before the method began.
            if (responses[^1].Name == "error" && AddsEmails(call))
            {
                request.UnsavedEmails++;
            }

            if (joined is not null)
            {
                // Two calls have run as one, and each needs its own response.
                var firstResponse = SplitSave.TakeFirstResponse(responses[^1], calls[next].Id);
                responses.Insert(responses.Count - 1, firstResponse);
                next++;
            }
        }

        return responses;
    }

    private static bool AddsEmails(Invocation call) => call.Name switch
    {
        "Email/set" => !call.Arguments["create"].IsNullOrEmpty() || call.Arguments.ContainsKey("#create"),
        "Email/import" => true,
        _ => false,
    };

    private async ValueTask RunCallAsync(JmapRequest request, Invocation call, List<Invocation> responses)
    {
        var method = _methods.GetValueOrDefault(call.Name);
        if (Prepare(request, method, call, responses) is { } error)
        {
            Count(request, method, error, TimeSpan.Zero);
            responses.Add(new("error", error.ToJson(), call.Id));
            return;
        }

        await AnswerAsync(request, call, responses, fallback: null);
    }

    /// <summary>Checks that the request may use the method, and resolves the result references of the call.</summary>
    private static JmapError? Prepare(
        JmapRequest request, JmapMethod? method, Invocation call, List<Invocation> responses)
    {
        if (method is null)
        {
            return new JmapError("unknownMethod");
        }

        if (!request.Using.Contains(method.Capability))
        {
            return new JmapError("unknownMethod", $"Add {method.Capability} to 'using'.");
        }

        return ResultReferences.Resolve(call.Arguments, responses, request);
    }

    /// <summary>Runs a method and any implicit call that follows it, and adds their responses.</summary>
    /// <param name="fallback">The response that replaces an error, if the call is an implicit one.</param>
    private async ValueTask AnswerAsync(
        JmapRequest request, Invocation invocation, List<Invocation> responses, JsonObject? fallback)
    {
        var method = _methods[invocation.Name];
        var start = time.GetTimestamp();
        var call = new JmapCall(request, request.Primary, new(invocation.Arguments))
        {
            HasReferencedIds = invocation.HasReferencedIds,
            IsImplicit = invocation.IsImplicit,
        };
        MethodResult result;
        try
        {
            JmapError? accountError = null;
            if (method.HasAccount)
            {
                (call, accountError) = await ChooseAccountAsync(call, method);
            }

            result = accountError ?? await method.RunAsync(call);
        }
        catch (Mailboxes.AccountGoneException)
        {
            result = call.MayHaveWritten ? JmapError.PartialFail : JmapError.AccountNotFound;
        }
        catch (Exception e) when (e is StoreUnavailableException or AskFailedException)
        {
            result = call.MayHaveWritten ? JmapError.PartialFail : JmapError.Unavailable;
        }
        catch (Exception e) when (e is not OperationCanceledException || !request.Aborted.IsCancellationRequested)
        {
            // The client still needs the results of the other calls, which may have sent mail.
            JmapLog.MethodFailed(log, method.Name, request.User.Address, e);
            result = call.MayHaveWritten ? JmapError.PartialFail : new("serverFail", "The server's log has the cause.");
        }

        Count(request, method, result.Error, time.GetElapsedTime(start));
        var response = result.Value ?? call.Fallback ?? fallback;
        if (response is null)
        {
            responses.Add(new("error", result.Error!.ToJson(), invocation.Id));
            return;
        }

        if (method.HasAccount)
        {
            response["accountId"] = call.Account.Id;
        }

        responses.Add(invocation with { Arguments = response });
        if (call.ImplicitCall is var (name, arguments))
        {
            // A draft that was sent must be filed even if the client has gone, or its user would send it again.
            var aborted = request.Aborted;
            request.Http.RequestAborted = CancellationToken.None;
            var implicitCall = new Invocation(name, arguments, invocation.Id) { IsImplicit = true };
            await AnswerAsync(request, implicitCall, responses, call.ImplicitFallback);
            request.Http.RequestAborted = aborted;
        }
    }

    private void Count(JmapRequest request, JmapMethod? method, JmapError? error, TimeSpan duration)
    {
        metrics.Called(method?.Name, error?.Type, duration);
        var command = HttpCommand.Of(request.Http);
        command.AddCall(method?.Name ?? "unknown", duration);
        command.IsRefused |= error is not null;
        command.HasFailed |= error?.Type is "serverUnavailable" or "serverFail" or "serverPartialFail";
    }

    /// <summary>Returns the call with the account that "accountId" names, and any reason to refuse it.</summary>
    private async ValueTask<(JmapCall Call, JmapError? Error)> ChooseAccountAsync(JmapCall call, JmapMethod method)
    {
        if (call.Arguments.Text("accountId") is not { } id)
        {
            return (call, JmapError.InvalidArguments("'accountId' must be the id of an account of the session."));
        }

        var account = await call.Request.FindAccountAsync(id);
        if (account is null)
        {
            return (call, JmapError.AccountNotFound);
        }

        return (call with { Account = account }, CheckAccount(account, method));
    }

    private JmapError? CheckAccount(JmapAccount account, JmapMethod method)
    {
        if (!Capabilities[method.Capability].IsIn(account))
        {
            return new JmapError("accountNotSupportedByMethod");
        }

        if (method.Writes && account.IsReadOnly)
        {
            return new JmapError("accountReadOnly");
        }

        return null;
    }
}
