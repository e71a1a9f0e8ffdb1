"""Builds the whole Dockerfile, and delivers a message with that image and the production overlay of k8s/."""
import cluster
import mail
from box import BOX, CLIENTS, MX, SCRIPTS, Dns, check_out, edit, manual, refused, sh, step

OVERLAY = "k8s/overlays/prod/statefulset.yaml"

step("Build")
Dns()
sh(f"{SCRIPTS}/image.sh whole {BOX}/current")
cluster.start("whole")

step("Apply")
check_out("current")
cluster.create_secrets()
# All pods share one small machine.
edit(OVERLAY, 'cpu: "4"', "cpu: 100m")
edit(OVERLAY, "memory: 4Gi", "memory: 512Mi")
edit(OVERLAY, "kubernetes.io/hostname", "example.org/unused")
sh(manual("Kubernetes", "--kustomize", page="kubernetes.md"))
cluster.settle(3)

step("Deliver")
mail.add_users(cluster.EXEC)
mail.send(MX, mail.USERS[0], "Hello")
inbox = mail.headers(CLIENTS, mail.USERS[0])
assert "Subject: Hello" in inbox and "spf=pass" in inbox, inbox
assert mail.files_forged_mail_as_junk(MX, CLIENTS)
refused(manual("Run a command while the nodes are stopped", "run-job.sh", page="kubernetes.md"), "still running")
