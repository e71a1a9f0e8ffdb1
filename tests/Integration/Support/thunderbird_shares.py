"""Opens other users' folders in Thunderbird, deletes their messages where it offers that, and prints what it did.

    thunderbird_shares.py PROFILE HOST PORT USER PASSWORD FOLDERS

It waits until Thunderbird shows that many shared folders. It runs in a network namespace that leads only to the server.
"""
import json
import pathlib
import subprocess
import sys

from thunderbird import PATIENCE_SECONDS, PREFERENCES, Marionette
from thunderbird_calendar import isolate

SCRIPT = """
const [port, user, password, count, done] = arguments;
const { MailServices } = ChromeUtils.importESModule("resource:///modules/MailServices.sys.mjs");
const until = async condition => {
  while (!condition()) {
    await new Promise(resolve => setTimeout(resolve, 100));
  }
};
const update = folder => new Promise(resolve => folder.QueryInterface(Ci.nsIMsgImapMailFolder)
  .updateFolderWithListener(null, { OnStartRunningUrl() {}, OnStopRunningUrl: resolve }));
(async () => {
  const server = MailServices.accounts.createIncomingServer(user, "127.0.0.1", "imap");
  Object.assign(server, { port, password, socketType: Ci.nsMsgSocketType.SSL });
  const account = MailServices.accounts.createAccount();
  account.addIdentity(MailServices.accounts.createIdentity());
  account.incomingServer = server;
  server.performExpand(null);
  const shared = () => server.rootFolder.descendants.filter(one => one.parent.parent?.name == "Other Users");
  await until(() => shared().length == count && server.rootFolder.getFolderWithFlags(Ci.nsMsgFolderFlags.Trash));
  const lines = [];
  for (const folder of shared()) {
    await update(folder);
    await until(() => folder.getTotalMessages(false) > 0);
    const [message] = [...folder.messages];
    const subject = message.mime2DecodedSubject;
    if (folder.canDeleteMessages) {
      await new Promise(resolve => folder.deleteMessages(
        [message], null, false, false, { onStartCopy() {}, onStopCopy: resolve }, false));
      await update(folder);
    }
    lines.push(`${folder.name}: ${folder.canDeleteMessages ? "deleted" : "cannot delete"} ${subject}`);
  }
  return lines.sort().join("; ");
})().then(done, error => done(`failed: ${error}`));
"""


def main(profile: pathlib.Path, host: str, port: int, user: str, password: str, folders: int) -> None:
    isolate(port, host)
    profile.mkdir()
    (profile / "user.js").write_text(
        "".join(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in PREFERENCES.items()))
    command = ["thunderbird", "--headless", "--marionette", "--remote-allow-system-access", "--profile", str(profile)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as thunderbird:
        try:
            marionette = Marionette(thunderbird)
            marionette.call("WebDriver:NewSession", acceptInsecureCerts=True)
            marionette.call("WebDriver:SetTimeouts", script=PATIENCE_SECONDS * 900)
            marionette.call("Marionette:SetContext", value="chrome")
            arguments = [port, user, password, folders]
            print(marionette.call("WebDriver:ExecuteAsyncScript", script=SCRIPT, args=arguments)["value"])
        finally:
            thunderbird.kill()


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2], int(sys.argv[3]), sys.argv[4], sys.argv[5], int(sys.argv[6]))
