using Akka.Streams;
using Akka.Streams.Stage;

namespace MailCluster.Frontend.Edge.Accept;

/// <summary>
/// A stream stage that runs an asynchronous check on each connection and emits those that pass, in completion order. It
/// works like <c>SelectAsyncUnordered</c>, but needs no task or buffer slot when the check completes at once.
/// </summary>
/// <param name="ask">The check. It returns false if the connection has ended, and must not throw.</param>
/// <param name="drop">Closes a connection that cannot be emitted because the graph has failed.</param>
/// <param name="max">The maximum number of connections in this stage. At that number it stops pulling.</param>
internal sealed class AskStage<T>(
    Func<T, ValueTask<bool>> ask, Action<T> drop, int max)
    : GraphStage<FlowShape<T, T>>
{
    private readonly Inlet<T> _in = new("in");
    private readonly Outlet<T> _out = new("out");

    public override FlowShape<T, T> Shape => new(_in, _out);

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) =>
        new Logic(this, ask, drop, max);

    private sealed class Logic : GraphStageLogic, IInHandler, IOutHandler
    {
        private readonly AskStage<T> _stage;
        private readonly Func<T, ValueTask<bool>> _ask;
        private readonly Action<T> _drop;
        private readonly int _max;
        private readonly Action _judgeNext;
        private readonly Queue<T> _passed = new();

        /// <summary>
        /// Results from other threads that are not processed yet. Also the lock for <see cref="_isOver"/>.
        /// </summary>
        private readonly Queue<(T Connection, bool Passes)> _verdicts = new();
        private int _waiting;
        private bool _isOver;

        public Logic(
            AskStage<T> stage, Func<T, ValueTask<bool>> ask, Action<T> drop, int max)
            : base(stage.Shape)
        {
            _stage = stage;
            _ask = ask;
            _drop = drop;
            _max = max;
            _judgeNext = GetAsyncCallback(JudgeNext);
            SetHandler(stage._in, this);
            SetHandler(stage._out, this);
        }

        public override void PreStart() => Pull(_stage._in);

        public void OnPush()
        {
            var connection = Grab(_stage._in);
            var verdict = _ask(connection).AsTask();
            if (verdict.IsCompleted)
            {
                Judge(connection, verdict.IsCompletedSuccessfully && verdict.Result);
                return;
            }

            _waiting++;
            verdict.ContinueWith(
                task => Tell(connection, task.IsCompletedSuccessfully && task.Result), CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            PullIfRoom();
        }

        public void OnPull()
        {
            if (_passed.TryDequeue(out var connection))
            {
                Push(_stage._out, connection);
            }

            GoOn();
        }

        /// <summary>The listener has closed. Pending checks still run to completion.</summary>
        public void OnUpstreamFinish() => GoOn();

        public void OnUpstreamFailure(Exception e) => FailStage(e);

        public void OnDownstreamFinish(Exception cause) => CompleteStage();

        public override void PostStop()
        {
            lock (_verdicts)
            {
                _isOver = true;
            }

            foreach (var connection in _passed)
            {
                _drop(connection);
            }

            foreach (var (connection, passes) in _verdicts)
            {
                if (passes)
                {
                    _drop(connection);
                }
            }
        }

        /// <summary>Receives a result on any thread. If the stage has stopped, the connection is dropped.</summary>
        private void Tell(T connection, bool passes)
        {
            bool isOver;
            lock (_verdicts)
            {
                isOver = _isOver;
                if (!isOver)
                {
                    _verdicts.Enqueue((connection, passes));
                }
            }

            if (!isOver)
            {
                _judgeNext();
            }
            else if (passes)
            {
                _drop(connection);
            }
        }

        private void JudgeNext()
        {
            (T Connection, bool Passes) verdict;
            lock (_verdicts)
            {
                verdict = _verdicts.Dequeue();
            }

            _waiting--;
            Judge(verdict.Connection, verdict.Passes);
        }

        private void Judge(T connection, bool passes)
        {
            if (passes)
            {
                if (IsAvailable(_stage._out))
                {
                    Push(_stage._out, connection);
                }
                else
                {
                    _passed.Enqueue(connection);
                }
            }

            GoOn();
        }

        private void GoOn()
        {
            if (!IsClosed(_stage._in))
            {
                PullIfRoom();
            }
            else if (_waiting + _passed.Count == 0)
            {
                CompleteStage();
            }
        }

        private void PullIfRoom()
        {
            if (_waiting + _passed.Count < _max && !HasBeenPulled(_stage._in) && !IsClosed(_stage._in))
            {
                Pull(_stage._in);
            }
        }
    }
}
