using Akka.Actor;
using MailCluster.Actors;
using MailCluster.Actors.Runtime;
using Xunit;

namespace MailCluster.ActorKit.Tests;

/// <summary>
/// Tests the setup common to a node's actor systems: dispatchers, mailboxes, timers, logging and Ask.
/// </summary>
public sealed class RuntimeTests : ActorKit
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    public RuntimeTests()
        : base("tiny { mailbox-type = \"MailCluster.Actors.Runtime.SmallMailbox, MailCluster.Actors\", capacity = 2 }")
    {
    }

    [Fact]
    public async Task An_ask_to_an_idle_inline_actor_completes_synchronously()
    {
        var echo = Inline(Echo.Props());
        Assert.Equal(1, await Question.AskAsync<int>(Sys, echo, 1, Second));
        for (var i = 0; i < 100; i++)
        {
            var answer = Question.AskAsync<int>(Sys, echo, i, Second);
            Assert.True(answer.IsCompletedSuccessfully);
            Assert.Equal(i, await answer);
        }
    }

    [Fact]
    public async Task An_unanswered_ask_times_out_at_its_deadline()
    {
        var silent = Sys.ActorOf(Silent.Props());
        var answer = Question.AskAsync<int>(Sys, silent, 1, Second).AsTask();
        Time.Advance(TimeSpan.FromSeconds(0.9));
        Assert.False(answer.IsCompleted);
        Time.Advance(TimeSpan.FromSeconds(0.1));
        Assert.Equal(AskFailure.DeadlinePassed, await WhyAsync(answer));
    }

    [Fact]
    public async Task A_handler_exception_fails_the_ask_and_the_actor_continues()
    {
        var echo = Sys.ActorOf(Echo.Props(), "echo");
        Assert.Equal(AskFailure.Failed, await WhyAsync(AskAsync(echo, new Letter(-1))));
        Assert.Equal(7, await AskAsync(echo, new Letter(7)));
        Assert.Equal(1, Count("restarts"));
        Assert.Equal(1, Count("dead_letters failed"));
        await WaitForLogAsync("Error: akka://kit/user/echo");
    }

    [Fact]
    public async Task An_ask_to_a_stopped_actor_or_system_fails_immediately()
    {
        var echo = Sys.ActorOf(Echo.Props());
        Watch(echo);
        Sys.Stop(echo);
        ExpectTerminated(echo);
        Assert.Equal(AskFailure.Stopped, await WhyAsync(AskAsync(echo, new Letter(1))));
        Assert.Equal(1, Count("dead_letters stopped"));
        var other = Sys.ActorOf(Echo.Props());
        await Sys.Terminate();
        Assert.Equal(AskFailure.Stopped, await WhyAsync(AskAsync(other, new Letter(1))));
        Assert.Equal(0, Count("alive"));
    }

    [Fact]
    public async Task A_full_actor_mailbox_rejects_requests_but_accepts_replies()
    {
        using var gate = new ManualResetEventSlim();
        var busy = Sys.ActorOf(Props.Create(() => new Busy(gate, TestActor)).WithMailbox("tiny"));
        busy.Tell("wait");
        ExpectMsg("waits");
        var asks = Enumerable.Range(1, 4).Select(number => AskAsync(busy, new Letter(number))).ToArray();
        busy.Tell("answer");
        Assert.Equal(AskFailure.MailboxFull, await WhyAsync(asks[2]));
        Assert.Equal(AskFailure.MailboxFull, await WhyAsync(asks[3]));
        gate.Set();
        Assert.Equal(3, await asks[0] + await asks[1]);
        ExpectMsg("answer");
        Assert.Equal(2, Count("dead_letters mailbox_full"));
    }

    [Fact]
    public void Timers_follow_the_clock_of_the_node()
    {
        Sys.ActorOf(Props.Create(() => new Clock(TestActor)));
        ExpectMsg("started");
        Time.Advance(TimeSpan.FromSeconds(59.9));
        Sys.ActorOf(Props.Create(() => new Clock(TestActor)));
        ExpectMsg("started");
        Time.Advance(TimeSpan.FromSeconds(0.1));
        ExpectMsg("minute");
        Time.Advance(TimeSpan.FromSeconds(59.9));
        ExpectMsg("minute");
    }

    [Fact]
    public async Task Nested_inline_messages_run_afterwards_on_the_same_thread()
    {
        var last = Inline(Props.Create(() => new Threads(null)));
        var first = Inline(Props.Create(() => new Threads(last)));
        await Question.AskAsync<int>(Sys, last, "warm", Second);
        await Question.AskAsync<int>(Sys, first, "warm", Second);
        var answer = Question.AskAsync<int>(Sys, first, "go", Second);
        Assert.True(answer.IsCompletedSuccessfully);
        Assert.Equal(Environment.CurrentManagedThreadId, await answer);
    }

    private IActorRef Inline(Props props) => Sys.ActorOf(props.WithDispatcher(NodeActors.InlineDispatcher));

    private Task<int> AskAsync(IActorRef whom, Letter letter) =>
        Question.AskAsync<int>(Sys, whom, letter, TimeSpan.FromHours(1)).AsTask();

    private static async Task<AskFailure> WhyAsync(Task<int> answer) =>
        (await Assert.ThrowsAsync<AskFailedException>(() => answer)).Why;

    private sealed record Letter(int Number) : IRefusable
    {
        public void Refuse(AskFailure why, IActorRef sender) =>
            sender.Tell(new Status.Failure(new AskFailedException(why)));
    }

    private sealed class Echo : ReceiveActor
    {
        public Echo()
        {
            Receive<int>(number => Sender.Tell(number));
            Receive<Letter>(letter => Sender.Tell(
                letter.Number >= 0 ? letter.Number : throw new InvalidOperationException("as asked")));
        }

        public static Props Props() => Akka.Actor.Props.Create<Echo>();

        protected override void PreRestart(Exception reason, object message)
        {
            Refusal.Lost(Context, message);
            base.PreRestart(reason, message);
        }
    }

    private sealed class Silent : ReceiveActor
    {
        public Silent() => ReceiveAny(_ => { });

        public static Props Props() => Akka.Actor.Props.Create<Silent>();
    }

    private sealed class Busy : ReceiveActor
    {
        public Busy(ManualResetEventSlim gate, IActorRef test)
        {
            Receive<string>(text => text == "wait", _ =>
            {
                test.Tell("waits");
                gate.Wait(TimeSpan.FromSeconds(30));
            });
            Receive<string>(test.Tell);
            Receive<Letter>(letter => Sender.Tell(letter.Number));
        }
    }

    private sealed class Clock : ReceiveActor, IWithTimers
    {
        private readonly IActorRef _test;

        public Clock(IActorRef test)
        {
            _test = test;
            Receive<string>(test.Tell);
        }

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart()
        {
            Timers.StartSingleTimer("minute", "minute", TimeSpan.FromMinutes(1));
            Timers.StartSingleTimer("hour", "hour", TimeSpan.FromHours(1));
            _test.Tell("started");
        }
    }

    private sealed class Threads : ReceiveActor
    {
        public Threads(IActorRef? next) => Receive<string>(text =>
        {
            if (next is null)
            {
                Sender.Tell(Environment.CurrentManagedThreadId);
            }
            else
            {
                next.Forward(text);
            }
        });
    }
}
