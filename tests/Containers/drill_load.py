"""Runs two load generators as the Job of k8s/load against the chart. The merged check must find a planted loss."""
import hmac
import json
import poplib
import re
from pathlib import Path
from xml.etree import ElementTree

import cluster
import mail
from box import CLIENTS, Dns, attempt, build_image, check_out, edit, manual, sh, step

PAGE = "load-generators.md"
COLLECT = manual("Collect the results", page=PAGE).strip()


def publish_names():
    """Stands in for the cluster's DNS."""
    addresses = {name: cluster.get(f"service {name}")["spec"]["clusterIP"]
                 for name in ("mailcluster-mx", "mailcluster-clients")}
    addresses["mailcluster-0.mailcluster-links"] = cluster.get("pod mailcluster-0")["status"]["podIP"]
    dns.publish([f"host-record={name}.mailcluster.svc.cluster.local,{address}" for name, address in addresses.items()])


def result(file):
    return json.loads(Path(file).read_text())["result"]


def delete_a_message(ledger):
    """Deletes an acknowledged message behind the generator's back, and returns its mailbox and number."""
    first, *entries = Path(ledger).read_text().splitlines()
    head = json.loads(first)
    for user in {int(entry.split()[3]) for entry in entries if entry.startswith("A ")}:
        number, tenant = divmod(user, head["tenants"])
        address = f"user{number + 1:04}@load{tenant + 1}.test"
        with mail.outside():
            pop3 = poplib.POP3_SSL(CLIENTS, timeout=mail.TIMEOUT)
        pop3.user(address)
        pop3.pass_(hmac.new(head["secret"].encode(), address.encode(), "sha256").hexdigest()[:24])
        if pop3.stat()[0]:
            mark = re.search(rb"X-MailCluster-Load: \w+ (\d+)", b"\n".join(pop3.retr(1)[1]))
            pop3.dele(1)
            pop3.quit()
            return f"{address}: message {int(mark[1])} "
        pop3.quit()
    raise AssertionError("All mailboxes are empty.")


build_image("current")
dns = Dns()
cluster.start("current")
check_out("current")

step("Install")
cluster.create_secrets()
sh("kubectl label namespace mailcluster pod-security.kubernetes.io/enforce=restricted")
sh(manual("Helm", "helm install").strip() + " --values -", cluster.SMALL_PODS)
cluster.settle(3)
publish_names()

step("Run two generators")
edit("k8s/load/job.yaml", 'cpu: "1"', "cpu: 100m")
edit("k8s/load/scenario.json", '"5m"', '"20s"')
# This machine's speed is not the subject. Its nodes are cold, and share the cores with everything else.
edit("k8s/load/scenario.json", '"rate": 2 ', '"rate": 1 ')
edit("k8s/load/scenario.json", '"rate": 8 ', '"rate": 2 ')
edit("k8s/load/scenario.json", '"errors": 0.01, "p99": "2s"', '"errors": 0.5, "p99": "60s"')
sh(manual("Start the generators", page=PAGE))
print(sh(COLLECT))
parts = [result(f"results/part-{index}.json") for index in (0, 1)]
merged = result("results/merged.json")
assert all(part["verdict"]["acknowledged"] > 0 for part in parts)
assert merged["verdict"]["acknowledged"] == sum(part["verdict"]["acknowledged"] for part in parts)
assert "The run passed" in Path("results/report.html").read_text()

step("Plant a loss")
deleted = delete_a_message("results/part-1.ledger")
again = attempt(COLLECT.replace(" results", " after-loss --settling 1s"))
print(again.stdout)
assert again.returncode == 1 and deleted in again.stdout, again.stderr
assert result("after-loss/merged.json")["verdict"]["findingCount"] == 1
assert deleted in Path("after-loss/report.html").read_text()
assert ElementTree.parse("after-loss/junit.xml").getroot().get("failures") == "1"

step("Clean up")
sh(manual("Clean up", page=PAGE))
assert not sh("kubectl get job,pod,networkpolicy,secret --output name | grep mailcluster-load || true")
