#!/usr/bin/python3
"""Kills one of three nodes that hold 15,000 TLS sessions in IMAP IDLE, and measures the reconnect storm.

It plays scenarios/storm.json. Run it as root, with postgresql and dnsmasq-base installed. It takes about five minutes.

The result is wrong if a session does not come back, no mail is accepted meanwhile, another node loses its lease, or
an acknowledged message is missing. The budget is that nine of ten senders are served during the storm.

The generator makes all its handshakes on one thread, so the time varies by up to a factor of two.
"""
import itertools
import sys
import time

from rig import report
from rig.generator import Generator, Json, generator, shipped, total
from rig.meters import Meter
from rig.testbed import Testbed, lost_leases, testbed

NODES, SESSIONS_PER_USER = 3, 5
CALM_SECONDS = 5
SERVED_SHARE_MIN = 0.9


def wait_for_sessions(bed: Testbed, load: Generator, logins: int, seconds_max: float) -> float:
    """Waits for that many logins in all, and until no session is missing. Returns the peak memory of the nodes."""
    deadline, peak = time.monotonic() + seconds_max, 0.0
    while load.advance() and time.monotonic() < deadline:
        peak = max(peak, Meter(bed.cluster.pids).resident_mib())
        missing = total(load.seconds[-1:], "open", "push")
        if not missing and total(load.seconds, "done", "push") >= logins:
            break
        if len(load.seconds) % 5 == 0:
            report.progress(f"{missing} sessions are missing; {peak:.0f} MiB")
    return peak


def longest_seconds(seconds: list[Json], client: str) -> float:
    return max(total([second], "max", client) for second in seconds) / 1000


def mail_rows(storm: list[Json], calm: list[Json], result: report.Report) -> dict[str, str]:
    """A sender that began during the storm can still fail or finish in the calm seconds after it."""
    accepted, deferred = total(storm, "done", "inbound"), total(storm + calm, "failed", "inbound")
    result.require(accepted > 0, "no mail was accepted during the storm")
    result.budget(accepted >= SERVED_SHARE_MIN * (accepted + deferred), f"{deferred} senders were deferred")
    times = [second["at"] for second in storm if second in (storm[0], storm[-1]) or total([second], "done", "inbound")]
    gap = max((later - earlier for earlier, later in itertools.pairwise(times)), default=0)
    return {"Messages accepted meanwhile": f"{accepted:,}", "Senders deferred meanwhile": f"{deferred:,}",
            "Longest time between two accepted messages": f"{gap:.0f} s",
            "Longest wait of an accepted sender": f"{longest_seconds(storm + calm, 'inbound'):.1f} s"}


def measure(bed: Testbed, sessions: int, seconds_max: float, result: report.Report) -> dict[str, str]:
    victim, *survivors = bed.grow(NODES)  # the oldest node also runs the shard coordinator
    scenario = shipped("storm")
    scenario |= {"duration": "24h", "users": bed.add_users("storm", sessions // SESSIONS_PER_USER)}
    push, inbound = scenario["clients"]
    empty = Meter(bed.cluster.pids).resident_mib()
    # A generator has one thread, so the senders would otherwise wait for the handshakes of the other clients.
    with (generator(bed.nodes, scenario | {"clients": [push | {"count": sessions}]}) as load,
          generator(bed.nodes, scenario | {"clients": [inbound]}) as senders):
        wait_for_sessions(bed, load, sessions, seconds_max)
        load.advance_to(load.seconds[-1]["at"] + CALM_SECONDS)
        full = Meter(bed.cluster.pids).resident_mib()
        held = [round(node.metric("mailcluster_edge_connections", "imap")) for node in bed.nodes]
        load.advance()
        senders.advance()
        killed_at, mail_from, logins = len(load.seconds), len(senders.seconds), total(load.seconds, "done", "push")
        result.require(logins >= sessions, f"only {logins} sessions began")
        victim.kill()
        report.progress(f"the first node was killed; the nodes had {held} sessions and {full:.0f} MiB")
        peak = wait_for_sessions(bed, load, logins + held[0], seconds_max)
        senders.advance()
        storm, mail = load.seconds[killed_at:], senders.seconds[mail_from:]
        load.advance_to(storm[-1]["at"] + CALM_SECONDS)
        senders.process.terminate()
        senders.finish()
        calm = senders.seconds[mail_from + len(mail):]
        lost, missing = lost_leases(survivors), total(storm[-1:], "open", "push")
        load.process.terminate()
        retries = sum(reason["count"] for reason in load.finish()["reasons"] if reason["stage"] != "IDLE")
        is_clean, findings = senders.check(survivors[0])
    result.require(not missing, f"{missing} sessions did not come back")
    result.require(not lost, f"{lost} other nodes lost their lease")
    result.require(is_clean, f"missing or wrong messages: {findings}")
    return {"Sessions in IDLE": f"{sum(held):,}", "Sessions that ended": f"{total(storm, 'arrived', 'push'):,}",
            "Time until all were back": f"{missing:,} were not" if missing
            else f"{longest_seconds(storm, 'push'):.1f} s",
            "Attempts that clients had to repeat": f"{retries:,}", **mail_rows(mail, calm, result),
            "Other nodes that lost their lease": str(lost), "Acknowledged messages that are missing or wrong": findings,
            "Resident memory per node, before the first client": f"{empty / NODES:,.0f} MiB",
            "The same with all sessions": f"{full / NODES:,.0f} MiB",
            "The same for the two remaining nodes, at its peak": f"{peak / len(survivors):,.0f} MiB"}


def main() -> int:
    parser = report.parser(__doc__)
    parser.add_argument("--sessions", type=int, default=15_000, help=f"a user has {SESSIONS_PER_USER}")
    parser.add_argument("--timeout", type=float, default=300, help="seconds for the first logins, and for the storm")
    options = parser.parse_args()
    result = report.Report("storm.py", options)
    with testbed(options.program, NODES) as bed:
        rows = measure(bed, options.sessions, options.timeout, result)
    return result.finish(report.table(["Measurement", "Result"], [list(row) for row in rows.items()]))


if __name__ == "__main__":
    sys.exit(main())
