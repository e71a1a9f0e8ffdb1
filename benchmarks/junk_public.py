"""Reads the public mail templates and bounces of benchmarks/junk.py."""

import email.message
import email.policy
import html
import re
from collections.abc import Iterator
from pathlib import Path

# The first key that occurs in the name of a template's variable decides. "{}" is the shop's domain.
VALUES = {
    "url|link|logo|icon|image": "https://{}/a/4711", "email": "help@{}", "shop|legal": "Linden Store",
    "amount|total|taxes|discounts|refunds|billing.shipping": "$24.00", "name": "Kim Berg", "date": "2026",
    "address|city|region": "Springfield", "": "4711",
}
QUOTED_ID = re.compile(rb"(?i)(Message-ID:\s*<)([^<>\s]+)>")
ADDRESS = re.compile(rb"(?i)[a-z0-9_-]+@(?:[a-z0-9-]+\.)+[a-z]+")


def read_message(file: Path) -> bytes:
    text = re.sub(rb"\AFrom .*\n", b"", file.read_bytes())
    return b"\r\n".join(text.replace(b"\0", b"").splitlines()) + b"\r\n"


def fill(template: str, domain: str) -> str:
    def value_of(variable: re.Match[str]) -> str:
        return next(value for key, value in VALUES.items() if re.search(key, variable[0].lower())).format(domain)

    return re.sub(r"{{.*?}}", value_of, re.sub(r"{{(?:[#/].*?|else)}}", "", template))


def read_templates(folder: Path) -> Iterator[bytes]:
    """Yields each template as HTML and as plain text."""
    index = re.findall(r'(?s)name: "(\w+/\w+)".*?subject: "([^\n]*)"', (folder / "index.js").read_text())
    for number, (name, subject) in enumerate(index):
        domain = f"shop{number}.test"
        page = fill((folder / f"{name}.js").read_text().split("`")[1], domain)
        words = html.unescape(re.sub(r"(?s)<head.*?</head>|<.*?>", " ", page)).split()
        for subtype, content in ("html", page), ("plain", " ".join(words)):
            message = email.message.EmailMessage(email.policy.SMTP)
            message["From"] = f"orders@{domain}"
            message["To"] = "user@example.test"
            message["Subject"] = fill(subject, domain)
            message["Message-ID"] = f"<{subtype}@{domain}>"
            message["Date"] = "Tue, 01 Dec 2026 10:00:00 +0000"
            message.set_content(content, subtype)
            yield message.as_bytes()


def original_of(bounce: bytes) -> tuple[str, str] | None:
    """Returns the Message-ID that a bounce quotes. The first address in its body is taken for the recipient."""
    body = bounce.partition(b"\r\n\r\n")[2]
    quoted = QUOTED_ID.search(body)
    recipient = ADDRESS.search(body)
    return (quoted[2].decode(), recipient[0].decode()) if quoted and recipient else None


def recipient_of(bounce: bytes) -> str | None:
    """Takes the first address in the body for the failed recipient, unless it is that of a postmaster."""
    named = ADDRESS.findall(bounce.partition(b"\r\n\r\n")[2])
    return next((one.decode() for one in named if not one.lower().startswith(b"postmaster@")), None)


def forge(bounce: bytes) -> bytes:
    """Returns the same bounce for a message that nobody has sent."""
    if not original_of(bounce):
        header, gap, body = bounce.partition(b"\r\n\r\n")
        return header + gap + body.replace(b"@", b"0@")
    for _, quoted in QUOTED_ID.findall(bounce):
        bounce = bounce.replace(quoted, b"0" + quoted)
    return bounce
