"""The population of the benchmark day.py, and the order in which it visits."""
import itertools
import random
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from rig.passwords import scram_hash
from rig.system import run

INBOUND, SUBMISSION, PHONE, POLL = "Inbound message", "Submitted message", "IMAP sync", "POP3 poll"
SHARES = {INBOUND: 4, SUBMISSION: 1, PHONE: 3, POLL: 2}
USERS_PER_TENANT = 20
USER_NETWORK = "198.18"
SCRIPT = 'require ["fileinto", "mailbox"];\n' + "".join(
    f'if header :contains "{field}" "list-{number}@" {{ fileinto :create "Lists"; stop; }}\n'
    for number, field in enumerate(("from", "list-id", "to", "subject", "cc")))


def domain(user: int) -> str:
    return f"tenant{user // USERS_PER_TENANT}.test"


def address(user: int) -> str:
    return f"user{user}@{domain(user)}"


def password(user: int) -> str:
    return f"password-{user}"


def ip_address(user: int) -> str:
    return f"{USER_NETWORK}.{user // 250}.{1 + user % 250}"


def scram_hashes(users: range) -> list[str]:
    return [scram_hash(password(user), random.Random(user).randbytes(16)) for user in users]


def crypt_hashes(users: range) -> list[str]:
    lines = run("openssl", "passwd", "-6", "-stdin", input="".join(password(user) + "\n" for user in users))
    return ["{SHA512-CRYPT}" + line for line in lines.split()]


class Visit(NamedTuple):
    """One connection. The user of an inbound message is its recipient."""

    kind: str
    user: int
    node: int


class Population:
    def __init__(self, size: int) -> None:
        self.users = range(size)
        self.domains = [domain(user) for user in self.users[::USERS_PER_TENANT]]
        self.filtered = self.users[::10]

    def hashes(self, scheme: Callable[[range], list[str]]) -> list[str]:
        """Keeps the hashes for later runs, because they take half a minute."""
        file = Path(__file__).resolve().parents[1] / f"artifacts/day/{scheme.__name__}-{len(self.users)}"
        if not file.exists():
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text("\n".join(scheme(self.users)))
        return file.read_text().split()

    def visits(self, count: int, nodes: int) -> list[Visit]:
        """No user logs in a second time before all others have. Every ten visits have the shares of SHARES."""
        chance = random.Random(1)
        users = itertools.cycle(chance.sample(self.users, len(self.users)))
        kinds = [kind for _ in range(0, count, 10)
                 for kind in chance.sample(list(SHARES), counts=list(SHARES.values()), k=10)]
        return [Visit(kind, chance.choice(self.users) if kind == INBOUND else next(users), number % nodes)
                for number, kind in enumerate(kinds[:count])]


def previous_visits(visits: list[Visit], nodes: int) -> list[Visit]:
    """Returns the same users' visits at any node, followed by the mail that they will find when they return."""
    chance = random.Random(2)
    readers = [visit.user for visit in visits if visit.kind in (PHONE, POLL)]
    return [Visit(kind, chance.choice(readers) if kind == INBOUND else user, int(chance.random() * nodes))
            for kind, user, _ in sorted(visits, key=lambda visit: visit.kind == INBOUND)]
