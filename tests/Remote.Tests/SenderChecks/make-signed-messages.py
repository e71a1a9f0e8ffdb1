#!/usr/bin/python3
"""Writes SignedMessages.cs: messages signed by dkimpy (Debian: python3-dkim, python3-authres), whose keys are then forgotten."""
import base64
import os
import re
import subprocess

import dkim
import nacl.signing

HEAD = (b"Received: from a.example by b.example; Mon, 21 Dec 2026 10:00:00 +0000\r\n"
        b"From: Ann <ann@example.com>\r\nTo: bob@example.net\r\nSubject: Hello\r\n"
        b"Date: Mon, 21 Dec 2026 10:00:00 +0000\r\nMessage-ID: <1@example.com>\r\n")
FOLDED = (b"From:   Ann \t <ann@example.com>  \r\nTO:bob@example.net,\r\n\tcarol@example.net\r\n"
          b"Subject:\r\n  a   folded \t\r\n\t subject \r\nReceived: one\r\nReceived: two\r\nX-Empty:\r\n"
          b"Date: Mon, 21 Dec 2026 10:00:00 +0000\r\n")


def run(*command, data=None):
    return subprocess.run(command, input=data, capture_output=True, check=True).stdout


rsa = run("openssl", "genrsa", "-traditional", "2048")
rsa_public = base64.b64encode(run("openssl", "rsa", "-pubout", "-outform", "DER", data=rsa)).decode()
seed = nacl.signing.SigningKey.generate()
ed25519 = base64.b64encode(bytes(seed))
ed25519_public = base64.b64encode(bytes(seed.verify_key)).decode()


def sign(message, forms=(b"relaxed", b"relaxed"), key=rsa, algorithm=b"rsa-sha256", **more):
    selector = b"rsa" if key is rsa else b"ed"
    return dkim.sign(message, selector, b"example.com", key, canonicalize=forms, signature_algorithm=algorithm,
                     **more) + message


def seal(message, domain):
    lines = dkim.arc_sign(message, b"rsa", domain, rsa, domain)
    return b"".join(lines) + message


simple = (b"simple", b"simple")
body = b"\r\nSome text,\r\n with  white \t space \t\r\nat the end.  \r\n\r\n\r\n"
listed = b"Authentication-Results: lists.example; dmarc=pass header.from=example.com\r\n" + HEAD + body
messages = {
    "simple": sign(HEAD + body, simple),
    "relaxed": sign(HEAD + body),
    "simple, folded": sign(FOLDED + body, simple),
    "relaxed, folded": sign(FOLDED + body),
    "Ed25519": sign(HEAD + body, key=ed25519, algorithm=b"ed25519-sha256"),
    "two signatures": sign(sign(HEAD + body, simple, ed25519, b"ed25519-sha256")),
    "bare LF": sign((HEAD + body).replace(b"\r\n", b"\n"), simple, linesep=b"\n"),
    "long lines": sign(HEAD + b"X-Long: " + b"long " * 210 + b"\r\n\r\n" + b"x" * 1100 + b"\r\n", simple),
    "no text": sign(HEAD + b"\r\n", simple),
    "no text, relaxed": sign(HEAD + b"\r\n"),
    "only empty lines": sign(HEAD + b"\r\n\r\n\r\n", simple),
    "last line without end": sign(HEAD + b"\r\na  \r\nabc"),
    "8-bit header": sign(HEAD.replace(b"Hello", b"Gr\xfc\xdfe, Gr\xc3\xbc\xc3\x9fe") + body, simple),
    "8-bit header, relaxed": sign(HEAD.replace(b"Hello", b"Gr\xfc\xdfe") + b"\r\nGr\xfc\xdfe \xff\r\n"),
    "field signed in advance": sign(HEAD + body, include_headers=[b"from", b"from", b"subject", b"x-none"]),
    "multipart that breaks off": sign(
        HEAD + b"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\ntext\r\n--b \r\nX: \r\n"),
    "signed in part": sign(HEAD + b"\r\nSome text\r\n", length=True),
    "ARC": seal(b"Authentication-Results: relay.example; arc=pass; dmarc=fail\r\n" + seal(listed, b"lists.example"),
                b"relay.example"),
}


def literal(octets):
    text = "".join(
        {13: "\\r", 10: "\\n", 9: "\\t", 34: "\\\"", 92: "\\\\"}.get(x) or (chr(x) if 31 < x < 127 else f"\\u{x:04x}")
        for x in octets)
    parts = [""]
    for piece in re.findall(r"\\u....|\\.|.", text):
        if len(parts[-1]) + len(piece) > 100:
            parts.append("")
        parts[-1] += piece
    return "\n            + ".join(f'"{x}"' for x in parts)


with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), "SignedMessages.cs"), "w") as file:
    file.write(f"""namespace MailCluster.Remote.Tests.Origin;

/// <summary>Signed by dkimpy for example.com, one character for each octet. Made by make-signed-messages.py.</summary>
internal static class SignedMessages
{{
    /// <summary>At rsa._domainkey of example.com, lists.example and relay.example.</summary>
    public const string RsaKey =
            {literal(b"k=rsa; p=" + rsa_public.encode())};

    public const string Ed25519Key = "k=ed25519; p={ed25519_public}";

    public static readonly Dictionary<string, string> ByKind = new()
    {{
""")
    for kind, message in messages.items():
        file.write(f'        ["{kind}"] =\n            {literal(message)},\n')
    file.write("    };\n}\n")
