#!/usr/bin/env python3
"""Verifies or adds ARC seals with dkimpy. The message is read from standard input.

    arc.py verify [NAME=TXT]...    prints the chain's status, and "dkim=pass" if the first DKIM signature verifies
    arc.py seal DOMAIN KEY_FILE    prints the message with a set whose selector is "arc"

Keys come only from the arguments, so nothing is looked up in DNS.
"""

import importlib
import sys
from pathlib import Path
from typing import Any

dkim: Any = importlib.import_module("dkim")


def verify(message: bytes, records: list[str]) -> str:
    keys = {name.encode() + b".": text.encode() for name, text in (record.split("=", 1) for record in records)}

    def find(name: bytes, timeout: int = 0) -> bytes | None:
        return keys.get(name)

    status, sets, reason = dkim.arc_verify(message, dnsfunc=find)
    signed = "pass" if b"dkim-signature:" in message.lower() and dkim.verify(message, dnsfunc=find) else "none"
    return f"arc={(status or b'fail').decode()} sets={len(sets)} dkim={signed} ({reason})"


def seal(message: bytes, domain: str, key_file: str) -> bytes:
    message = f"Authentication-Results: {domain}; spf=pass smtp.mailfrom=first.test\r\n".encode() + message
    fields = dkim.arc_sign(message, b"arc", domain.encode(), Path(key_file).read_bytes(), domain.encode())
    return b"".join(fields) + message


def main() -> None:
    message = sys.stdin.buffer.read()
    if sys.argv[1] == "seal":
        sys.stdout.buffer.write(seal(message, sys.argv[2], sys.argv[3]))
    else:
        print(verify(message, sys.argv[2:]))


if __name__ == "__main__":
    main()
