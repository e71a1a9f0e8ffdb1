"""The mail of benchmarks/junk.py: who gets each message, what proves its sender, and what its user does with it."""

import email.message
import email.parser
import email.policy
import email.utils
import html
import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from junk_public import forge, original_of, read_message, read_templates

WRITTEN = Path(__file__).resolve().parent / "junk-mail"
JUNK = "junk"
WANTED_KINDS = "list mail", "newsletter", "invoice", "code", "letter", "shop template"
BOUNCE, BARE_BOUNCE, FORGED_BOUNCE = BOUNCE_KINDS = (
    "of the user's mail", "that quote no Message-ID", "of mail that the user did not send")
DMARC, SERVICE, UNPROVED = PROOFS = "passes DMARC", "is signed only by its sending service", "has no proof"
TEACHERS = [f"user{user}@tenant{tenant}.test" for user in range(5) for tenant in range(4)]
FOLDS = 3

# The teaching tenants get wanted mail in these languages, and junk in others too.
HOST_LANGUAGES = "en", "de"
TAUGHT_COPIES = 6

# Large providers refuse bulk mail that fails DMARC, so it is small senders who still fail.
PROVED_SHARE = {JUNK: 0.5, "list mail": 0.9, "letter": 0.9, FORGED_BOUNCE: 0}

# A sending service signs this share of the junk that fails DMARC. As the worst case, it signs no wanted lesson.
SIGNED_JUNK_SHARE = 0.2

# The percentages of what becomes of a message. "kept" is read and left in the inbox, and "Kuka" is Trash in Hungarian.
PERSONAL = {"answered": 15, "Archive": 20, "Projects": 10, "kept": 35, "unread": 5, "Trash": 15}
NOTICES = {"Archive": 5, "Projects": 10, "kept": 55, "unread": 10, "Trash": 20}
FATES = {
    JUNK: {"Junk": 70, "Trash": 15, "Kuka": 5, "unread": 8, "kept": 2},
    "newsletter": {"Junk": 3, "Archive": 2, "kept": 45, "unread": 25, "Trash": 25},
    "list mail": PERSONAL, "letter": PERSONAL, "invoice": NOTICES, "code": NOTICES, "shop template": NOTICES,
    FORGED_BOUNCE: {"Junk": 70, "Trash": 30},
}


class Mail(NamedTuple):
    text: bytes
    kind: str
    domain: str
    proof: str
    teacher: str
    fate: str


def new_mail(text: bytes, kind: str) -> Mail:
    dice = random.Random(text)
    author = email.utils.parseaddr(str(email.parser.BytesHeaderParser().parsebytes(text)["From"]))[1].lower()
    domain = re.fullmatch(r".+@((?:[a-z0-9][a-z0-9-]{0,61}\.)+[a-z]+)", author)
    is_proved = dice.random() < PROVED_SHARE.get(kind, 1) and domain is not None
    fate = dice.choices(list(FATES[kind]), list(FATES[kind].values()))[0]
    teacher = dice.choice(TEACHERS)
    proof = DMARC if is_proved else UNPROVED
    if kind == JUNK and not is_proved and dice.random() < SIGNED_JUNK_SHARE:
        proof = SERVICE
    return Mail(text, kind, domain[1] if domain else "unknown.test", proof, teacher, fate)


def read_set(folder: Path, kind: str) -> list[Mail]:
    return [new_mail(read_message(file), kind) for file in sorted(folder.glob("*.txt"))]


def read_written(name: str) -> list[str]:
    return [line for line in (WRITTEN / name).read_text(encoding="utf-8").splitlines() if not line.startswith("#")]


def compose(lines: list[str], copies: int) -> Iterator[Mail]:
    """Every second copy is HTML. A wanted text keeps its sender, and each copy of junk has a new one."""
    for line in lines:
        kind, _, subject, text = line.split("|")
        dice = random.Random(line)
        sender = dice.randrange(10 ** 6)
        for copy in range(copies):
            domain, number = f"sender{sender + copy * (kind == JUNK)}.test", dice.randrange(10 ** 5, 10 ** 6)
            link = f"https://{domain}/{number:x}"
            message = email.message.EmailMessage(email.policy.SMTP)
            message["From"], message["To"] = f"mail@{domain}", "user@example.test"
            message["Subject"], message["Message-ID"] = subject.format(n=number), f"<{number}@{domain}>"
            message["Date"] = "Tue, 01 Dec 2026 10:00:00 +0000"
            if copy % 2:
                page = html.escape(text).format(n=number, link=f'<a href="{link}">{domain}</a>')
                message.set_content(f"<html><body><p>{page}</p></body></html>", "html")
            else:
                message.set_content(text.format(n=number, link=link))
            yield new_mail(message.as_bytes(), kind)


def vary(mails: list[Mail]) -> Iterator[Mail]:
    """Wanted mail is judged with each kind of proof, and a bounce both as a real and as a forged one."""
    for mail in mails:
        if mail.kind == JUNK:
            yield mail
        elif mail.kind in WANTED_KINDS:
            yield from (mail._replace(proof=proof) for proof in PROOFS)
        else:
            yield mail._replace(kind=BOUNCE if original_of(mail.text) else BARE_BOUNCE)
            yield mail._replace(text=forge(mail.text))


def split(corpus: Path, templates: Path, bounces: Path, fold: int | None) -> tuple[list[Mail], list[Mail]]:
    """Returns the taught and the judged mail. With a fold, that third of the earlier mail is the judged mail."""
    news, written = read_set(corpus / "hard-ham-1", "newsletter"), read_written("earlier.txt")
    earlier = [read_set(corpus / "easy-ham-1", "list mail"), news[:len(news) // 2], read_set(corpus / "spam-1", JUNK)]
    returned = read_set(bounces, FORGED_BOUNCE)
    earlier.append(returned[::2])
    taught = [mail for each in earlier for at, mail in enumerate(each) if at * FOLDS // len(each) != fold]
    taught += compose([line for at, line in enumerate(written) if at % FOLDS != fold
                       and (line.startswith(JUNK) or line.split("|")[1] in HOST_LANGUAGES)], TAUGHT_COPIES)
    if fold is None:
        later = [*read_set(corpus / "easy-ham-2", "list mail"), *news[len(news) // 2:],
                 *read_set(corpus / "spam-2", JUNK), *compose(read_written("later.txt"), 2), *returned[1::2],
                 *(new_mail(text, "shop template") for text in read_templates(templates))]
        return taught, list(vary(later))
    judged = [mail for each in earlier for at, mail in enumerate(each) if at * FOLDS // len(each) == fold]
    return taught, list(vary([*judged, *compose(written[fold::FOLDS], 2)]))
