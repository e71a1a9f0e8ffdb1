"""Installs the previous release's chart and image, upgrades, rolls back, upgrades and finishes, while mail arrives."""
import subprocess
from pathlib import Path

import cluster
import mail
from box import CLIENTS, MX, Dns, attempt, build_image, check_out, manual, sh, step

UPGRADE = manual("Upgrade and roll back", "helm upgrade", page="helm.md")

build_image("previous")
build_image("current")
Dns()
cluster.start("previous", "current")

step("Install the previous release")
check_out("previous")
cluster.create_secrets()
installation = manual("Helm", "helm install", release="previous").strip()
# The sender checks are left off, to show that the upgrade does not turn them on.
installation = installation.replace("--set listeners.gateway.SenderChecks=Policy", "")
sh(installation + " --values -", cluster.SMALL_PODS)
Path("cluster").mkdir()
sh("helm get values mailcluster --output yaml >cluster/values.yaml")
cluster.settle(3)
mail.add_users(cluster.EXEC)
ledger = mail.Ledger(MX, CLIENTS)

step("Store a revision with three nodes, and grow to four")
sh(UPGRADE)
cluster.scale(4)
old_versions = cluster.versions()
sizes = subprocess.Popen(
    ["kubectl", "get", "statefulset", "mailcluster", "--watch", "--output", "jsonpath={.spec.replicas} "],
    stdout=subprocess.PIPE, text=True)

step("Upgrade")
check_out("current")
notes = sh(UPGRADE)
new_versions = cluster.versions()
assert len(new_versions) == 4 and not set(new_versions) & set(old_versions), new_versions
assert not mail.files_forged_mail_as_junk(MX, CLIENTS)
assert "forged mail" in notes
assert "forged mail" in attempt(f"{cluster.EXEC} mailcluster doctor").stdout

step("Roll back")
sh(manual("Upgrade and roll back", "helm rollback", page="helm.md"))
assert cluster.versions() == old_versions

step("Upgrade again, and finish")
sh(UPGRADE)
assert cluster.versions() == new_versions
print(sh(f"{cluster.EXEC} sh -e", manual("Finish the upgrade", page="upgrading.md")))

sizes.terminate()
assert set(sizes.stdout.read().split()) == {"4"}
errors = ledger.stop()
ledger.verify()
assert not errors
