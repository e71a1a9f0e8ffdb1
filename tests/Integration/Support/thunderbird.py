"""Prints the servers that Thunderbird's account setup finds for each address, one line per address.

    thunderbird.py PROFILE CA_FILE ADDRESS...

Run it in a network namespace of its own. It drives Thunderbird through Marionette, on a fixed loopback port.
"""
import json
import pathlib
import socket
import subprocess
import sys
import time
from typing import Any

PORT = 2828
PATIENCE_SECONDS = 100

PREFERENCES = {
    "marionette.port": PORT,
    "mailnews.auto_config_url": "",
    "mail.provider.suppress_dialog_on_startup": True,
    "datareporting.policy.dataSubmissionEnabled": False,
    "datareporting.healthreport.uploadEnabled": False,
    "network.manage-offline-status": False,
    "network.proxy.type": 0,
}

FIND = """
const [authority, address, done] = arguments;
Cc["@mozilla.org/security/x509certdb;1"].getService(Ci.nsIX509CertDB).addCertFromBase64(authority, "C,,");
const { FindConfig } = ChromeUtils.importESModule("resource:///modules/accountcreation/FindConfig.sys.mjs");
const { AccountConfig } = ChromeUtils.importESModule("resource:///modules/accountcreation/AccountConfig.sys.mjs");
const security = { [Ci.nsMsgSocketType.SSL]: "SSL", [Ci.nsMsgSocketType.alwaysSTARTTLS]: "STARTTLS" };
FindConfig.parallelAutoDiscovery(address.split("@")[1], address, new AbortController().signal).next()
  .then(({ value: config }) => {
    if (!config) {
      return "nothing";
    }
    AccountConfig.replaceVariables(config, "A User", address, "");
    return [config.incoming, config.outgoing]
      .map(server => [server.type, server.hostname, server.port, security[server.socketType], server.username])
      .map(fields => fields.join(" ")).join(", ");
  })
  .then(done, error => done(`failed: ${error}`));
"""


class Marionette:
    """Each message is its length in bytes, a colon, and JSON."""

    def __init__(self, thunderbird: "subprocess.Popen[bytes]") -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                self._socket = socket.create_connection(("127.0.0.1", PORT), PATIENCE_SECONDS)
                break
            except ConnectionRefusedError:
                if thunderbird.poll() is not None or time.monotonic() > deadline:
                    raise
                time.sleep(0.2)
        self._input = self._socket.makefile("rb")
        self._receive()

    def call(self, command: str, **parameters: Any) -> Any:
        message = json.dumps([0, 1, command, parameters]).encode()
        self._socket.sendall(b"%d:%s" % (len(message), message))
        _, _, error, result = self._receive()
        if error:
            raise RuntimeError(f"{command}: {error}")
        return result

    def _receive(self) -> Any:
        length = b""
        while (digit := self._input.read(1)).isdigit():
            length += digit
        return json.loads(self._input.read(int(length)))


def main(profile: pathlib.Path, ca_file: pathlib.Path, addresses: list[str]) -> None:
    profile.mkdir()
    (profile / "user.js").write_text(
        "".join(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in PREFERENCES.items()))
    authority = "".join(line for line in ca_file.read_text().splitlines() if not line.startswith("-"))
    command = ["thunderbird", "--headless", "--marionette", "--remote-allow-system-access", "--profile", str(profile)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as thunderbird:
        try:
            marionette = Marionette(thunderbird)
            marionette.call("WebDriver:NewSession")
            marionette.call("Marionette:SetContext", value="chrome")
            for address in addresses:
                print(marionette.call("WebDriver:ExecuteAsyncScript", script=FIND, args=[authority, address])["value"])
        finally:
            thunderbird.kill()


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), sys.argv[3:])
