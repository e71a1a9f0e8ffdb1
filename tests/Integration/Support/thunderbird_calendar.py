"""Syncs a user's calendar and address book with Thunderbird, which finds them from the server's address alone.

    thunderbird_calendar.py PROFILE CA_FILE PORT USER PASSWORD URL_PART

It uses the calendar and the address book whose URLs contain URL_PART.

Each input line is "COUNT TITLE". Thunderbird syncs until it has COUNT events, adds an event and a card with the title,
and prints the titles of all events and cards. With "?" after the title, it instead syncs until COUNT events have that
title. The title "discover" prints which collections are writable, and the cards of the tenant's address book.

Thunderbird runs in a network namespace that leads only to PORT on loopback.
"""
import concurrent.futures
import contextlib
import ctypes
import json
import pathlib
import socket
import subprocess
import sys
import threading
from collections.abc import Sequence

from thunderbird import PATIENCE_SECONDS, PREFERENCES, Marionette

CLONE_NEWNET = 0x40000000

SET_UP = """
const [authority, origin, user, password, part, done] = arguments;
const load = name => ChromeUtils.importESModule(`resource:///modules/${name}.sys.mjs`);
(async () => {
  Cc["@mozilla.org/security/x509certdb;1"].getService(Ci.nsIX509CertDB).addCertFromBase64(authority, "C,,");
  const login = Cc["@mozilla.org/login-manager/loginInfo;1"].createInstance(Ci.nsILoginInfo);
  login.init(origin, null, "Calendars and contacts", user, password, "", "");
  await Services.logins.addLoginAsync(login);
  const calendars = await load("CalDavProvider").CalDavProvider.detectCalendars(user, password, origin);
  const calendar = calendars.find(one => one.uri.spec.includes(part));
  calendar.setProperty("cache.enabled", true);
  load("calendar/calUtils").cal.manager.registerCalendar(calendar);
  const books = await load("CardDAVUtils").CardDAVUtils.detectAddressBooks(user, password, origin);
  books.find(one => one.url.href.includes(part)).create().setStringValue("carddav.username", user);
  return "ready";
})().then(done, error => done(`failed: ${error}`));
"""

DISCOVER = """
const [origin, user, password, done] = arguments;
const load = name => ChromeUtils.importESModule(`resource:///modules/${name}.sys.mjs`);
const modes = all => all.map(one => one.readOnly ? "read-only" : "writable").join(" ");
(async () => {
  const calendars = await load("CalDavProvider").CalDavProvider.detectCalendars(user, password, origin);
  const found = await load("CardDAVUtils").CardDAVUtils.detectAddressBooks(user, password, origin);
  const books = found.map(one => one.create());
  const directory = load("CardDAVDirectory").CardDAVDirectory.forFile(books.at(-1).fileName);
  while (directory.childCards.length == 0) {
    await new Promise(resolve => setTimeout(resolve, 300));
  }
  const addresses = directory.childCards.map(one => one.primaryEmail).sort().join(" ");
  return `calendars: ${modes(calendars)}; books: ${modes(books)}; directory: ${addresses}`;
})().then(done, error => done(`failed: ${error}`));
"""

STEP = """
const [count, title, done] = arguments;
const load = name => ChromeUtils.importESModule(`resource:///modules/${name}.sys.mjs`);
const { cal } = load("calendar/calUtils");
const [calendar] = cal.manager.getCalendars().filter(one => one.type == "caldav");
const directory = load("MailServices").MailServices.ab.directories
  .find(one => one.dirType == Ci.nsIAbManager.CARDDAV_DIRECTORY_TYPE);
const book = load("CardDAVDirectory").CardDAVDirectory.forFile(directory.fileName);
const events = () => calendar.getItemsAsArray(Ci.calICalendar.ITEM_FILTER_TYPE_EVENT, 0, null, null);
const pause = () => new Promise(resolve => setTimeout(resolve, 300));
const titles = async () => (await events()).map(one => one.title).sort();
(async () => {
  const awaited = title.endsWith("?") ? title.slice(0, -1) : null;
  while ((await titles()).filter(one => one == (awaited ?? one)).length < count) {
    calendar.refresh();
    await pause();
  }
  if (awaited) {
    return `events: ${(await titles()).join(" ")}`;
  }
  const event = new (load("CalEvent").CalEvent)();
  event.title = title;
  event.startDate = cal.createDateTime("20300107T100000Z");
  event.endDate = cal.createDateTime("20300107T110000Z");
  await calendar.addItem(event);
  await book.syncWithServer();
  const card = Cc["@mozilla.org/addressbook/cardproperty;1"].createInstance(Ci.nsIAbCard);
  card.displayName = title;
  book.addCard(card);
  while (!book.childCards.some(one => one.displayName == title && one.getProperty("_etag", ""))) {
    await pause();
  }
  const cards = book.childCards.map(one => one.displayName).sort().join(" ");
  return `events: ${(await titles()).join(" ")}; cards: ${cards}`;
})().then(done, error => done(`failed: ${error}`));
"""


def copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def isolate(port: int, host: str = "127.0.0.1", more: Sequence[int] = ()) -> None:
    """Moves this thread and its future children into a new network namespace, and forwards the ports out of it."""
    outside = concurrent.futures.ThreadPoolExecutor(1)
    outside.submit(int).result()  # Starts the thread, which stays in the old namespace.
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        raise SystemExit("A network namespace needs root.")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)

    def forward(listener: socket.socket) -> None:
        while True:
            client, _ = listener.accept()
            server = outside.submit(socket.create_connection, (host, listener.getsockname()[1])).result()
            for pair in (client, server), (server, client):
                threading.Thread(target=copy, args=pair, daemon=True).start()

    for each in port, *more:
        threading.Thread(target=forward, args=[socket.create_server(("127.0.0.1", each))], daemon=True).start()


def main(profile: pathlib.Path, ca_file: pathlib.Path, port: int, user: str, password: str, part: str) -> None:
    isolate(port)
    profile.mkdir()
    (profile / "user.js").write_text(
        "".join(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in PREFERENCES.items()))
    authority = "".join(line for line in ca_file.read_text().splitlines() if not line.startswith("-"))
    command = ["env", f"HOME={profile}", "thunderbird", "--headless", "--marionette", "--remote-allow-system-access",
               "--profile", str(profile)]
    with subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as thunderbird:
        try:
            marionette = Marionette(thunderbird)
            marionette.call("WebDriver:NewSession")
            marionette.call("WebDriver:SetTimeouts", script=PATIENCE_SECONDS * 900)
            marionette.call("Marionette:SetContext", value="chrome")

            def run(script: str, *arguments: object) -> None:
                print(marionette.call("WebDriver:ExecuteAsyncScript", script=script, args=arguments)["value"],
                      flush=True)

            origin = f"https://127.0.0.1:{port}"
            run(SET_UP, authority, origin, user, password, part)
            for line in sys.stdin:
                count, title = line.split()
                if title == "discover":
                    run(DISCOVER, origin, user, password)
                else:
                    run(STEP, int(count), title)
        finally:
            thunderbird.kill()


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), int(sys.argv[3]), *sys.argv[4:7])
