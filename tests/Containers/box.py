"""Commands, images and DNS in a box. The drills run in a copy of the checkout's deployment files."""
import os
import re
import shutil
import socket
import subprocess
import textwrap
import time
from pathlib import Path

assert socket.gethostname() == "box", "Use run.sh."
BOX = Path(os.environ["BOX"])
SCRIPTS = Path(__file__).parent
ADDRESS = "10.99.0.1"
MX = "192.0.2.25"
CLIENTS = "192.0.2.26"


def step(text):
    print(time.strftime("%T"), text)


def attempt(script, stdin=""):
    return subprocess.run(["bash", "-euo", "pipefail", "-c", script], input=stdin, capture_output=True, text=True)


def sh(script, stdin=""):
    done = attempt(script, stdin)
    assert done.returncode == 0, f"{script}\n{done.stdout[-8000:]}{done.stderr[-8000:]}"
    return done.stdout.strip()


def refused(script, reason):
    done = attempt(script)
    output = done.stdout + done.stderr
    assert done.returncode != 0 and reason in output, f"{script}\n{output}"


def until(condition, description, seconds=600):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"Timed out waiting until {description}."
        time.sleep(2)


def manual(heading, text="", page="deployment.md", release="current"):
    """Returns the first block of commands under a heading of the manual that contains the text."""
    content = (BOX / release / "docs" / page).read_text()
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^##|\Z)", content, re.M | re.S)[1]
    blocks = re.findall(r"```sh\n(.*?)^ *```", section, re.M | re.S)
    return textwrap.dedent(next(block for block in blocks if text in block))


def edit(file, old, new):
    text = Path(file).read_text()
    assert old in text, f"{file} lacks {old}"
    Path(file).write_text(text.replace(old, new))


def build_image(release):
    sh(f"{SCRIPTS}/image.sh {release} {BOX / release} {BOX / release}-program")


def check_out(release):
    """Replaces files as git does, so that running containers keep the ones that they have mounted."""
    checkout = BOX / "state/checkout"
    checkout.mkdir(exist_ok=True)
    os.chdir(checkout)
    shutil.rmtree("deploy/helm", ignore_errors=True)
    for name in ("deploy", "k8s", "docker-compose.yml"):
        if (BOX / release / name).exists():
            sh(f"cp -r --remove-destination {BOX / release / name} .")


class Dns:
    """The only resolver in the box. bank.test asks receivers to reject forged mail."""

    def __init__(self):
        self.records = [
            f"host-record=db1,{ADDRESS}",
            f"host-record=mx.example.net,{MX}",
            f"host-record=mail.example.net,{CLIENTS}",
            "mx-host=example.org,mx.example.net,10",
            'txt-record=sender.test,"v=spf1 ip4:198.51.100.7 ip6:2001:db8::7 -all"',
            'txt-record=bank.test,"v=spf1 -all"',
            'txt-record=_dmarc.bank.test,"v=DMARC1; p=reject"',
        ]
        self.server = None
        self.publish([])

    def publish(self, records):
        if self.server:
            self.server.terminate()
            self.server.wait()
        self.records += records
        file = BOX / "state/dnsmasq.conf"
        file.write_text("\n".join(self.records))
        self.server = subprocess.Popen([
            "dnsmasq", "--keep-in-foreground", f"--conf-file={file}", "--no-resolv", "--no-hosts", "--local=/#/",
            f"--listen-address={ADDRESS}", "--bind-interfaces", f"--log-facility={BOX}/state/logs/dnsmasq.log"])
        until(lambda: attempt("getent hosts db1").returncode == 0, "the resolver answers", 30)
