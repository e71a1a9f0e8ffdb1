"""Installs a cluster the short way. It is scaled, given bad settings, evicted, and restored from a backup."""
import os
from pathlib import Path

import cluster
import doctor
import mail
from box import BOX, CLIENTS, MX, Dns, attempt, build_image, check_out, edit, manual, refused, sh, step, until

VALUES = Path("cluster/values.yaml")
UPGRADE = manual("Upgrade and roll back", "helm upgrade", page="helm.md")


def install():
    os.environ["PATH"] += f":{BOX}/current-program"
    os.environ["DOTNET_ROOT"] = f"{BOX}/dotnet"
    Path("connection-string").write_text(f"{cluster.CONNECTION};Password=se:cret\n")
    preparation, installation = manual("The short way", "init").strip().rsplit("\n", 1)
    cluster.create_certificate()
    sh(preparation.replace("--helm", "--certificate tls.crt --key tls.key --helm"))
    VALUES.write_text(VALUES.read_text() + cluster.SMALL_PODS)
    sh("kubectl label namespace mailcluster pod-security.kubernetes.io/enforce=restricted")
    check_the_empty_database()
    sh(installation)
    sh(manual("The short way", "domain add"))
    cluster.settle(3)
    mail.add_users(cluster.EXEC)


def check_the_empty_database():
    """Argo CD renders the chart, and runs the hook before any other object exists."""
    sh(f"helm template mailcluster deploy/helm/mailcluster --values {VALUES} --show-only templates/check.yaml >hook")
    sh("kubectl create --filename hook")
    sh("kubectl wait job --all --for condition=Complete --timeout 4m")
    sh("kubectl delete --filename hook")


def check_the_settings():
    advice = doctor.publish_records(dns, cluster.EXEC)
    assert "10 mx.example.net" in advice and "mailcluster-0" not in advice, advice
    warnings = doctor.warnings(manual("The short way", "doctor"))
    assert "DANE does not apply" in warnings and "forged" not in warnings
    assert "no store" not in sh(f"{cluster.EXEC} mailcluster master-key status")
    assert mail.files_forged_mail_as_junk(MX, CLIENTS)


def try_bad_settings():
    pods = cluster.pod_ids()
    good = VALUES.read_text()
    sh("kubectl create secret generic wrong-key --from-literal master.key=$(openssl rand -hex 32)")
    for old, new, reason in (
        ("  Outbound:\n", "  Outbound:\n    Enabeld: true\n", "Enabeld"),
        ("{ SenderChecks:", "{ Endpoint: '192.0.2.99:2525', SenderChecks:", "192.0.2.99"),
        ("secretName: mailcluster-master-key", "secretName: wrong-key #", "master key"),
    ):
        edit(VALUES, old, new)
        refused(UPGRADE, "pre-upgrade")
        assert reason in sh(manual("Upgrade and roll back", "kubectl logs", page="helm.md"))
        VALUES.write_text(good)
    assert cluster.pod_ids() == pods


def stall_an_update():
    """Without the check, the first new pod fails. The old revision must still start meanwhile."""
    sh(UPGRADE.splitlines()[0] + " --set check.enabled=false,configuration.Outbound.Enabeld=true")
    until(lambda: "Enabeld" in attempt("kubectl logs mailcluster-2").stdout, "the new pod has failed")
    assert "disruption budget" in cluster.evict("mailcluster-1").stderr
    # Kubernetes uses the old revision only for ordinals below the number of old pods that are left.
    cluster.delete_pod("mailcluster-0")
    ready = "kubectl wait pod mailcluster-0 --for condition=Ready"
    until(lambda: attempt(ready).returncode == 0, "the old pod is back")
    sh("helm rollback mailcluster 1")
    cluster.delete_pod("mailcluster-2")
    cluster.settle(3)


def evict():
    """The machine is cordoned, as in "kubectl drain", so the replacement does not start yet."""
    sh("kubectl cordon --selector kubernetes.io/hostname")
    evicted = cluster.pod_ids()[0]
    assert cluster.evict("mailcluster-0").returncode == 0
    assert "disruption budget" in cluster.evict("mailcluster-1").stderr
    until(lambda: evicted not in cluster.pod_ids(), "the evicted pod has stopped")


def replace_the_evicted_pod():
    sh("kubectl uncordon --selector kubernetes.io/hostname")
    cluster.settle(3)


def restore(ledgers):
    passfile = Path.home() / ".pgpass"
    passfile.touch(0o600)
    passfile.write_text(cluster.PASSFILE)
    sh(manual("Back up PostgreSQL", page="backup.md"))
    mail.send(MX, mail.USERS[0], "AfterTheBackup")
    accept = manual("Run a command while the nodes are stopped", "run-job.sh", page="kubernetes.md")
    refused(accept, "still running")

    sh(manual("Stop all nodes", "--replicas 0", page="kubernetes.md"))
    sh("dropdb --host=db1 --username=mailcluster mailcluster")
    commands = manual("Restore PostgreSQL", "pg_restore", page="backup.md").split("mailcluster store accept-restore")[0]
    # The box has no sudo, and its role may create databases. DatabaseRestoreTests plays the command unchanged.
    sh(commands.replace("sudo -u postgres createdb", "createdb --host=db1 --username=mailcluster"))
    assert "The restore is accepted" in sh(accept)
    cluster.settle(3)

    mail.send(MX, mail.USERS[0], "AfterTheRestore")
    inbox = mail.headers(CLIENTS, mail.USERS[0])
    assert "AfterTheRestore" in inbox and "AfterTheBackup" not in inbox
    for ledger in ledgers:
        ledger.verify()


def under_traffic(name, action):
    step(name)
    ledger = mail.Ledger(MX, CLIENTS, per_second=5)
    action()
    assert not ledger.stop()
    return ledger


build_image("current")
dns = Dns()
cluster.start("current")
check_out("current")
step("Install")
install()
check_the_settings()
ledgers = [
    under_traffic("Bad settings", try_bad_settings),
    under_traffic("Scale up", lambda: cluster.scale(4)),
    under_traffic("Scale down", lambda: cluster.scale(3)),
    under_traffic("Evict", evict),
    under_traffic("Start the evicted pod again", replace_the_evicted_pod),
    under_traffic("A bad setting without the check", stall_an_update),
]
status = sh(f"{cluster.EXEC} mailcluster cluster status")
assert "Drained and stopped: mailcluster-3" in status and "down" not in status, status
step("Restore")
restore(ledgers)
