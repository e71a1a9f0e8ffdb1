"""Starts Compose, changes a setting node by node and restarts the proxy. Then upgrades from the previous release."""
import json
import os
import resource
import time
from pathlib import Path

import doctor
import mail
from box import ADDRESS, SCRIPTS, Dns, attempt, build_image, check_out, edit, manual, refused, sh, step, until

EXEC = "docker compose exec -T node1"
SETTINGS = "deploy/compose/mailcluster.json"
UPDATE = manual("Change a Compose cluster", "update.sh", page="compose.md")
# In seconds: five until Docker kills HAProxy, then its start, its first health checks and the pause between probes.
PROXY_OUTAGE_MAX = 15


def use(release):
    """The box has no images for the monitoring, and cannot raise its limit on open files."""
    check_out(release)
    limit = min(65536, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
    edit("docker-compose.yml", ": 65536", f": {limit}")
    edit("deploy/haproxy/haproxy.cfg", "maxconn 60000", f"maxconn {limit // 3}")
    absent = {"profiles": ["absent"]}
    Path("docker-compose.override.yml").write_text(json.dumps({"services": {"prometheus": absent, "grafana": absent}}))


def accepts_mail():
    try:
        mail.send(ADDRESS, mail.USERS[1], "Probe")
    except OSError:
        return False
    return True


def require_a_build():
    """Compose must build the image before any node can use it. The Dockerfile only renames the one that exists."""
    check_out("current")
    image = sh("docker compose config --images | grep ^mailcluster: | uniq")
    sh(f"docker tag {image} localhost/built && docker rmi {image}")
    Path("Dockerfile").write_text("FROM localhost/built\n")
    os.environ["DOCKER_BUILDKIT"] = "0"


def start(release, build_options):
    """The manual's last command, "user add", would prompt for a password."""
    use(release)
    page = "compose.md" if release == "current" else "deployment.md"
    commands = manual("Docker Compose", "secrets.sh", page, release).strip().splitlines()[:-1]
    sh("\n".join(commands).replace("--build", build_options))
    mail.add_users(EXEC)
    until(accepts_mail, "HAProxy has found the nodes", 60)


def running_image():
    return sh("docker inspect --format '{{.Config.Image}}' $(docker compose ps --quiet node3)")


def check_client_addresses():
    for server, client in ((ADDRESS, "198.51.100.7"), ("fd00:99::1", "2001:db8::7")):
        mail.send(server, mail.USERS[2], "Address", source=client)
        inbox = mail.headers(ADDRESS, mail.USERS[2])
        assert f"{client}]" in inbox and "::ffff:" not in inbox, inbox
    assert mail.files_forged_mail_as_junk(ADDRESS, ADDRESS)


def can_connect(network, host, port):
    probe = f"docker run --rm --network mailcluster_{network} localhost/base:1 timeout 3 bash -c"
    return attempt(f"{probe} '</dev/tcp/{host}/{port}'").returncode == 0


def check_link_port():
    assert can_connect("links", "172.28.26.11", 7000)
    for network in ("edge", "backend", "watch", "junk"):
        assert can_connect(network, "node1", 8080), network
        assert not can_connect(network, "node1", 7000), network
        assert not can_connect(network, "172.28.26.11", 7000), network


def update_under_traffic():
    ledger = mail.Ledger(ADDRESS, ADDRESS, per_second=5)
    sh(UPDATE)
    assert not ledger.stop()
    ledger.verify()


def upgrade_under_traffic():
    """Nodes of 0.9.0 have no Node.DrainDelay, so HAProxy uses each of the three for up to two seconds too long."""
    ledger = mail.Ledger(ADDRESS, ADDRESS)
    sh(UPDATE)
    errors = ledger.stop()
    ledger.verify()
    assert len(errors) <= 6


def change_a_setting():
    containers = sh("docker compose ps --quiet")
    edit(SETTINGS, '"Format": "Json"', '"Levle": "Warning"')
    refused(UPDATE, "Levle")
    assert sh("docker compose ps --quiet") == containers
    edit(SETTINGS, '"Levle": "Warning"', '"Format": "Json"')

    edit(".env", "mx.example.net", "mx2.example.net")
    update_under_traffic()
    for node in ("node1", "node2", "node3"):
        assert "mx2.example.net" in attempt(f"docker compose exec -T {node} mailcluster domain dns example.org").stdout


def restart_the_proxy():
    idle = mail.log_in(ADDRESS, mail.USERS[0])
    started = time.monotonic()
    sh("timeout 60 " + manual("Change a Compose cluster", "restart", page="compose.md"))
    until(accepts_mail, "HAProxy is back", 60)
    outage = time.monotonic() - started
    step(f"Mail is accepted again after {outage:.1f} s")
    assert outage <= PROXY_OUTAGE_MAX
    assert idle.sock.recv(1) == b""


build_image("previous")
build_image("current")
dns = Dns()
sh(f"{SCRIPTS}/start-docker.sh previous current")

step("Start")
require_a_build()
start("current", "--build")
doctor.publish_records(dns, EXEC)
assert "can read the master key" not in doctor.warnings(f"{EXEC} mailcluster doctor")
check_client_addresses()
check_link_port()
refused(manual("Run a command while the nodes are stopped", "compose", page="kubernetes.md"), "still running")
image = running_image()
assert "Defaults and environment: valid" in sh(f"docker run --rm --network none {image} check-config")

step("Change a setting")
change_a_setting()
step("Restart the proxy")
restart_the_proxy()

step("Upgrade from the previous release")
sh("docker compose down --volumes --timeout 0")
start("previous", "--no-build --wait")
old_image = running_image()
use("current")
upgrade_under_traffic()
check_client_addresses()

step("Go back")
edit("docker-compose.yml", image, old_image)
refused(UPDATE, "DrainDelay")
use("previous")
update_under_traffic()
assert running_image() == old_image

step("Turn IPv6 off")
sh("docker compose rm --stop --force haproxy && docker network rm mailcluster_clients")
sh("echo MAILCLUSTER_IPV6=false >>.env && docker compose up --detach --no-deps haproxy")
until(accepts_mail, "HAProxy serves without IPv6", 60)
