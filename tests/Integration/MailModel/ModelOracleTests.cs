using Xunit;

namespace MailCluster.Integration.MailModel;

/// <summary>Each test makes up a result that the oracle accepts, and then plants one fault in it.</summary>
[Trait("Group", "quick")]
public sealed class ModelOracleTests
{
    private const string Outsider = "x@pass.test";

    /// <summary>With this seed, no tenant has an archive.</summary>
    private readonly ModelHost _host = new(0);
    private readonly ModelResult _result = new([], [], [], [], []);

    private ModelUser Ann => _host.Tenants[0].Users[0];

    private ModelUser Bob => _host.Tenants[1].Users[1];

    private string Remote => $"direct0@{_host.FarDomain}";

    [Fact]
    public void Mail_that_is_lost_while_unrelated_users_are_suspended_or_block_the_sender_is_reported()
    {
        (Bob.WillBeSuspended, Bob.Blocks, _host.Tenants[2].WillBeSuspended) = (true, Outsider, true);
        Store(Accept(Ann.Address), Ann);

        AssertBreaks("I14: wanted mail reaches the inbox", _result.Stored.Clear);
    }

    [Fact]
    public void A_remote_copy_that_is_lost_while_another_message_is_queued_for_the_address_is_reported()
    {
        Send(Accept(Remote, by: Ann));
        _result.Queued.Add(new("1", "another", Outsider, Remote, null, "junk"));

        AssertBreaks("I14: a remote copy is sent", _result.Sent.Clear);
    }

    [Fact]
    public void Mail_that_stays_held_is_reported()
    {
        ModelMessage message = Accept(Remote, by: Ann);
        Send(message);

        AssertBreaks("I14: only junk stays in the queue", () =>
        {
            _result.Sent.Clear();
            _result.Queued.Add(new("1", message.Id, Ann.Address, Remote, null, "limit"));
        });
    }

    [Theory]
    [InlineData(null)]
    [InlineData(2)]
    public void Mail_that_was_held_without_a_limit_or_below_it_is_reported(int? limit)
    {
        Ann.Tenant.Limit = 1;
        Send(Accept(Remote, by: Ann));
        Send(Accept(Remote, by: Ann), isLate: true);

        AssertBreaks("I13: mail waits only above a limit or for a suspension", () => Ann.Tenant.Limit = limit);
    }

    [Fact]
    public void A_missing_bounce_for_an_unknown_remote_recipient_is_reported()
    {
        ModelMessage message = Accept(_host.UnknownAddress, by: Ann);
        _result.Stored.Add(new(Ann.Address, null, Bounce(message, "User unknown")) { IsInInbox = true });

        AssertBreaks("I14: a failed copy is bounced", _result.Stored.Clear);
    }

    [Fact]
    public void A_missing_bounce_for_a_rejected_message_is_reported()
    {
        Ann.Script = ModelScript.Reject;
        _result.Sent.Add(new(Outsider, "", Bounce(Accept(Ann.Address), Ann.Text)));

        AssertBreaks("I14: a failed copy is bounced", _result.Sent.Clear);
    }

    [Fact]
    public void A_second_bounce_is_reported()
    {
        Ann.Script = ModelScript.Reject;
        _result.Sent.Add(new(Outsider, "", Bounce(Accept(Ann.Address), Ann.Text)));

        AssertBreaks("I14: only a failed copy is bounced, and once", () => _result.Sent.Add(_result.Sent[0]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Further_remote_copies_are_reported(int count)
    {
        Send(Accept(Remote, by: Ann));

        AssertBreaks(
            "I14: equal results are merged", () => _result.Sent.AddRange(Enumerable.Repeat(_result.Sent[0], count)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Valid_mail_that_is_refused_is_reported(bool isSubmitted)
    {
        ModelMessage message = Accept(Bob.Address, isSubmitted ? Ann : null);
        Store(message, Bob);

        AssertBreaks("Valid mail is accepted", () =>
        {
            message.Accepted.Clear();
            _result.Stored.Clear();
        });
    }

    [Fact]
    public void Wanted_mail_outside_the_inbox_is_reported()
    {
        Store(Accept(Ann.Address), Ann);

        AssertBreaks(
            "I14: wanted mail reaches the inbox",
            () => _result.Stored[0] = _result.Stored[0] with { IsInInbox = false });
    }

    [Fact]
    public void A_lost_redirect_to_another_mailbox_is_reported()
    {
        (Ann.Script, Ann.ScriptAddress) = (ModelScript.Redirect, Bob.Address);
        Store(Accept(Ann.Address), Bob);

        AssertBreaks("I14: wanted mail reaches the inbox", _result.Stored.Clear);
    }

    [Fact]
    public void Junk_that_is_missing_from_the_quarantine_is_reported()
    {
        Ann.Tenant.HasQuarantine = true;
        _result.Quarantined.Add(new("1", Accept(Ann.Address, from: "x@junk.test").Id, Ann.Address));

        AssertBreaks("I14: junk is kept", _result.Quarantined.Clear);
    }

    [Fact]
    public void Released_junk_that_does_not_arrive_is_reported()
    {
        Ann.Tenant.HasQuarantine = true;
        ModelMessage message = Accept(Ann.Address, from: "x@junk.test");
        _result.Released.Add(new("1", message.Id, Ann.Address));
        Store(message, Ann);

        AssertBreaks("I14: wanted mail reaches the inbox", _result.Stored.Clear);
    }

    [Fact]
    public void An_invitation_that_is_missing_from_the_calendar_is_reported()
    {
        ModelMessage message = Accept(Bob.Address, by: Ann, organizer: Ann);
        Store(message, Bob);
        _result.Calendars.Add(new(Bob.Address, message.Meeting));

        AssertBreaks("An invitation reaches the attendee's calendar", _result.Calendars.Clear);
    }

    [Fact]
    public void Mail_for_a_moving_user_that_misses_the_old_server_is_reported()
    {
        Bob.Tenant.HasRelayHost = true;
        Store(Accept(Bob.Address), Bob);

        AssertBreaks("I14: a remote copy is sent", () => Bob.Move = ModelMove.Moving);
    }

    [Fact]
    public void A_link_that_is_also_archived_is_reported() => AssertBreaksLinks(
        "I9: a link reaches its recipient once, and nobody else",
        () => _result.Links.Add(_result.Links[0] with { Recipient = Ann.Tenant.Archive }));

    [Fact]
    public void An_unsigned_link_is_reported() => AssertBreaksLinks(
        "I12: a link has the null sender, and the host's name and signature",
        () => _result.Links[0] = new(_result.Links[0].Recipient, "", $"From: {_result.Links[0].From}\n"));

    [Fact]
    public void A_fourth_link_in_an_hour_is_reported() => AssertBreaksLinks(
        "I13: links are limited", () => _result.LinkRequests.AddRange(Enumerable.Repeat(_result.LinkRequests[0], 3)));

    [Fact]
    public void A_link_for_a_suspended_user_is_reported() =>
        AssertBreaksLinks("I13: a suspended user gets no link", () => Ann.WillBeSuspended = true);

    [Fact]
    public void A_link_that_is_refused_without_a_reason_is_reported() =>
        AssertBreaksLinks("A valid link is sent", () => _result.LinkRequests.Add(new(Bob, Ann, false)));

    [Fact]
    public void Mail_in_a_departed_customers_mailbox_is_reported() => AssertBreaksCustomers(
        CustomerRules.GoesOnlyByMx, round => round.AfterLock.Add(round.AfterLock[0] with { Sender = null }));

    [Fact]
    public void Mail_that_goes_out_to_a_gateway_is_reported() => AssertBreaksCustomers(
        CustomerRules.GoesOnlyByMx, round => _result.Customers = round with { Routing = "gateway" });

    [Fact]
    public void A_forward_during_a_lock_is_reported() =>
        AssertBreaksCustomers(CustomerRules.LockHolds, round => round.DuringLock.AddRange(round.AfterLock));

    [Fact]
    public void A_forward_that_a_lock_loses_is_reported() =>
        AssertBreaksCustomers(CustomerRules.NothingIsLost, round => round.AfterLock.Clear());

    private static string Header(ModelMessage message) =>
        $"From: {message.From}\nMessage-ID: <{message.Token}@client.test>\n"
        + $"Content-Type: {(message.Organizer is null ? "text/plain" : "text/calendar")}\n";

    private static string Bounce(ModelMessage message, string reason) =>
        $"Subject: Undelivered\n\nContent-Type: message/delivery-status\n\n{reason}\n\n{Header(message)}";

    private ModelMessage Accept(string to, ModelUser? by = null, string from = Outsider, ModelUser? organizer = null)
    {
        ModelMessage message = new(_host, _result.Messages.Count, isSecondRound: true)
        {
            Client = by is null ? ModelClient.Outsider : ModelClient.User, User = by, Organizer = organizer,
            Sender = by?.Address ?? from, From = by?.Address ?? from, Recipients = [to], Accepted = { to },
            Id = $"id{_result.Messages.Count}",
        };
        _result.Messages.Add(message);
        _result.Trace.Add(new("waiting", message.Id, null, to, null));
        return message;
    }

    private void Store(ModelMessage message, ModelUser user)
    {
        string fields = $"Delivered-To: {user.Address}\nX-Original-To: {message.Recipients[0]}\n";
        _result.Stored.Add(new(user.Address, null, fields + Header(message)) { IsInInbox = true });
    }

    private void Send(ModelMessage message, bool isLate = false)
    {
        string signature = $"DKIM-Signature: d={message.User!.Tenant.Domain}\n";
        _result.Sent.Add(new(message.Recipients[0], message.Sender, signature + Header(message)) { IsLate = isLate });
    }

    private void AssertBreaksCustomers(string rule, Action<CustomerRound> plantFault)
    {
        Ann.Forwards = [Bob.Address];
        Ann.KeepsCopy = false;
        ModelMessage message = new(_host, 0, isSecondRound: false) { Recipients = [Ann.Address] };
        _result.Customers = new(Bob.Tenant, [Ann])
        {
            Messages = { message }, AfterLock = { new(Bob.Address, Outsider, Header(message)) },
        };
        AssertBreaks(rule, () => plantFault(_result.Customers));
    }

    private void AssertBreaksLinks(string rule, Action plantFault)
    {
        LinkRequest request = new(Ann, null, IsSecondRound: true) { IsAccepted = true };
        _result.LinkRequests.Add(request);
        _result.Links.Add(
            new(request.To, "", $"DKIM-Signature: d={ModelNode.Domain}\nFrom: postmaster@{ModelNode.Domain}\n"));
        AssertBreaks(rule, plantFault);
    }

    private void AssertBreaks(string rule, Action plantFault)
    {
        Assert.Empty(new ModelOracle(_host, _result).Check());
        plantFault();
        Assert.Contains(rule, new ModelOracle(_host, _result).Check().Select(violation => violation.Rule));
    }
}
