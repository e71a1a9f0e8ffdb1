"""Generates a seeded mix of mail whose sizes and compressibility resemble those of real mailboxes.

Three quarters are short plain-text messages, 14 % are HTML newsletters, and 10.5 % have an attachment that is already
compressed. The mean size is about 75 KB and the median about 4 KB. Messages above 64 KiB hold nine tenths of the bytes.
"""
import base64
import itertools
import math
import quopri
import random
import statistics
import textwrap
from collections.abc import Callable
from typing import NamedTuple

VOCABULARY = 8000
LETTER_WEIGHTS = dict(zip("etaoinshrdlcumwfgypbvk",
                          (13, 9, 8, 8, 7, 7, 6, 6, 6, 4, 4, 3, 3, 2, 2, 2, 2, 2, 2, 1, 1, 1)))


class Kind(NamedTuple):
    """A kind of message. The size of its main content is log-normal, with an upper limit."""

    share: float
    median: int
    sigma: float
    limit: int
    build: Callable[[int], str]

    def sizes(self, count: int) -> list[int]:
        """Returns evenly spaced quantiles, so that the total does not depend on the seed."""
        normal = statistics.NormalDist(0, self.sigma)
        return [min(self.limit, round(self.median * math.exp(normal.inv_cdf((rank + 0.5) / count))))
                for rank in range(count)]


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        ranks = range(1, VOCABULARY + 1)
        # Word frequencies follow Zipf's law, and rare words are longer.
        self.vocabulary = [self.new_word(self.random.randint(2, 3 + int(math.log(rank)))) for rank in ranks]
        self.frequencies = list(itertools.accumulate(1 / rank for rank in ranks))

    def generate(self, count: int) -> list[bytes]:
        attachments = Kind(0.105, 140_000, 1.65, 6_000_000, self.with_attachment)
        newsletters = Kind(0.14, 17_000, 0.7, 200_000, self.newsletter)
        plain = Kind(1 - attachments.share - newsletters.share, 1100, 0.9, 50_000, self.plain)
        counts = [round(count * kind.share) for kind in (attachments, newsletters)]
        messages = [kind.build(size).replace("\n", "\r\n").encode()
                    for kind, number in zip((attachments, newsletters, plain), [*counts, count - sum(counts)])
                    for size in kind.sizes(number)]
        self.random.shuffle(messages)
        return messages

    def new_word(self, length: int) -> str:
        return "".join(self.random.choices(list(LETTER_WEIGHTS), list(LETTER_WEIGHTS.values()), k=length))

    def words(self, count: int) -> str:
        return " ".join(self.random.choices(self.vocabulary, cum_weights=self.frequencies, k=count))

    def identifier(self, random_bytes: int) -> str:
        return base64.urlsafe_b64encode(self.random.randbytes(random_bytes)).decode()

    def text_part(self, size: int) -> str:
        return "Content-Type: text/plain; charset=utf-8\n\n" + textwrap.fill(self.words(1 + size // 5), 72) + "\n"

    def header(self) -> str:
        """Returns the fields of a message that has come over the Internet, without those that describe its content."""
        number = self.random.randint
        domain, sender = self.vocabulary[number(500, 899)] + ".test", self.vocabulary[number(900, VOCABULARY - 1)]
        date = f"{number(1, 28)} Mar 2026 {number(0, 23):02}:{number(0, 59):02}:00 +0000"
        lines = []
        for hop in range(number(3, 8)):
            lines += [f"Received: from smtp{hop}.{domain} (smtp{hop}.{domain} [192.0.2.{number(1, 254)}])",
                      f"\tby mail{hop}.{domain} with ESMTPS id {self.identifier(9)}",
                      f"\tfor <recipient@example.test>; {date}"]
        lines += [f"DKIM-Signature: v=1; a=rsa-sha256; c=relaxed/relaxed; d={domain}; s=main;",
                  f"\th=from:to:subject:date:message-id; bh={self.identifier(32)}; b=",
                  *(f"\t{self.identifier(54)}" for _ in range(5)),
                  f"From: {sender.capitalize()} <{sender}@{domain}>", "To: recipient@example.test",
                  f"Subject: {self.words(7)}", f"Date: {date}", f"Message-ID: <{self.identifier(18)}@{domain}>",
                  "MIME-Version: 1.0"]
        return "\n".join(lines) + "\n"

    def multipart(self, subtype: str, parts: list[str]) -> str:
        boundary = "=_" + self.identifier(18)
        return (f'{self.header()}Content-Type: multipart/{subtype}; boundary="{boundary}"\n'
                + "".join(f"\n--{boundary}\n{part}" for part in parts) + f"\n--{boundary}--\n")

    def plain(self, size: int) -> str:
        return self.header() + self.text_part(size)

    def newsletter(self, size: int) -> str:
        def item() -> str:
            style = f"margin:{self.random.randrange(24)}px;font-family:Helvetica,sans-serif;font-size:15px;color:#222"
            link = f'<a target="_blank" href="https://shop.test/t/{self.identifier(18)}">{self.words(4)}</a>'
            return f'<tr><td valign="top" align="left" style="{style}">{link}<p>{self.words(18)}</p></td></tr>\n'

        html = "<html><body><table>\n" + "".join(item() for _ in range(1 + size // 370)) + "</table></body></html>\n"
        return self.multipart("alternative", [
            self.text_part(size // 10),
            "Content-Type: text/html\nContent-Transfer-Encoding: quoted-printable\n\n"
            + quopri.encodestring(html.encode()).decode()])

    def with_attachment(self, size: int) -> str:
        # About an eighth of a PDF, JPEG or ZIP file is compressible.
        compressible = self.words(size // 40).encode()
        content = compressible + self.random.randbytes(size - len(compressible))
        return self.multipart("mixed", [
            self.text_part(1000),
            f'Content-Type: application/pdf\nContent-Disposition: attachment; filename="{self.words(1)}.pdf"\n'
            "Content-Transfer-Encoding: base64\n\n" + base64.encodebytes(content).decode()])
