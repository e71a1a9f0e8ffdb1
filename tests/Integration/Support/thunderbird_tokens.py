"""Installs the add-on for single sign-on in Thunderbird, logs in by OAuth2, and prints the subjects in the INBOX.

    thunderbird_tokens.py PROFILE ADD_ON USER IMAP_PORT PROVIDER_PORT

It runs in a network namespace that leads only to those two ports.
"""
import json
import pathlib
import subprocess
import sys

from thunderbird import PATIENCE_SECONDS, PREFERENCES, Marionette
from thunderbird_calendar import isolate

HOST = "mail.provider.test"

SCRIPT = """
const [host, port, user, done] = arguments;
const { MailServices } = ChromeUtils.importESModule("resource:///modules/MailServices.sys.mjs");
const { OAuth2Providers } = ChromeUtils.importESModule("resource:///modules/OAuth2Providers.sys.mjs");
const until = async condition => {
  while (!condition()) {
    await new Promise(resolve => setTimeout(resolve, 100));
  }
};
(async () => {
  await until(() => OAuth2Providers.getHostnameDetails(host, "imap"));
  const server = MailServices.accounts.createIncomingServer(user, host, "imap");
  Object.assign(server, { port, socketType: Ci.nsMsgSocketType.SSL, authMethod: Ci.nsMsgAuthMethod.OAuth2 });
  const account = MailServices.accounts.createAccount();
  account.addIdentity(MailServices.accounts.createIdentity());
  account.incomingServer = server;
  const inbox = server.rootFolder.getFolderWithFlags(Ci.nsMsgFolderFlags.Inbox);
  inbox.updateFolder(null);
  await until(() => inbox.getTotalMessages(false) > 0);
  return [...inbox.messages].map(message => message.mime2DecodedSubject).join("; ");
})().then(done, error => done(`failed: ${error}`));
"""


def main(profile: pathlib.Path, add_on: str, user: str, port: int, provider_port: int) -> None:
    isolate(port, more=[provider_port])
    profile.mkdir()
    preferences = {**PREFERENCES, "network.dns.localDomains": HOST}
    (profile / "user.js").write_text(
        "".join(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in preferences.items()))
    command = ["thunderbird", "--headless", "--marionette", "--remote-allow-system-access", "--profile", str(profile)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as thunderbird:
        try:
            marionette = Marionette(thunderbird)
            marionette.call("WebDriver:NewSession", acceptInsecureCerts=True)
            marionette.call("WebDriver:SetTimeouts", script=PATIENCE_SECONDS * 900)
            marionette.call("Marionette:SetContext", value="chrome")
            marionette.call("Addon:Install", path=add_on, temporary=False)
            print(marionette.call("WebDriver:ExecuteAsyncScript", script=SCRIPT, args=[HOST, port, user])["value"])
        finally:
            thunderbird.kill()


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2], sys.argv[3], int(sys.argv[4]), int(sys.argv[5]))
