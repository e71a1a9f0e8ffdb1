"""Password hashes for the import of users, which is much faster than letting a node hash each password."""
import base64
import hashlib
import hmac


def scram_hash(password: str, salt: bytes) -> str:
    """Returns what MailCluster stores for a new password (RFC 5802 §3), in the notation of Dovecot."""
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 4096)
    client, server = (hmac.digest(salted, name, "sha256") for name in (b"Client Key", b"Server Key"))
    parts = (salt, hashlib.sha256(client).digest(), server)
    return "{SCRAM-SHA-256}4096," + ",".join(base64.b64encode(part).decode() for part in parts)
