"""The Kubernetes machine in a box."""
import json
import threading
from pathlib import Path

from box import CLIENTS, MX, SCRIPTS, attempt, manual, sh, until

EXEC = "kubectl exec --stdin mailcluster-0 --"
CONNECTION = "Host=db1;Database=mailcluster;Username=mailcluster"
PASSFILE = "*:*:*:*:se\\:cret\n"
# The machine has too few cores for the default requests.
SMALL_PODS = "resources: { requests: { cpu: 100m } }\n"


def start(*images):
    sh(f"{SCRIPTS}/start-kubernetes.sh {' '.join(images)}")
    threading.Thread(target=assign_addresses, daemon=True).start()


def assign_addresses():
    """Stands in for the controller of a load balancer. kube-proxy then serves these addresses."""
    for service, address in (("mx", MX), ("clients", CLIENTS)):
        status = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": address}]}}})
        patch = f"kubectl patch service mailcluster-{service} --subresource status --patch '{status}'"
        until(lambda: attempt(patch).returncode == 0, f"the service {service} exists")


def create_certificate():
    sh("openssl req -x509 -newkey rsa:2048 -nodes -days 90 -keyout tls.key -out tls.crt -subj /CN=mail.example.net "
       "-addext subjectAltName=DNS:mail.example.net,DNS:mx.example.net")


def create_secrets():
    Path("connection-string").write_text(f"{CONNECTION};Passfile=/run/mailcluster/database/pgpass\n")
    Path("pgpass").write_text(PASSFILE)
    create_certificate()
    sh(manual("Encrypt the links between nodes", page="cluster.md"))
    sh(manual("Kubernetes", "create namespace", page="kubernetes.md"))
    sh(manual("Kubernetes", "mailcluster-links", page="kubernetes.md"))


def get(what):
    return json.loads(sh(f"kubectl get {what} --output json"))


def pods():
    return get("pods --selector app.kubernetes.io/name=mailcluster")["items"]


def pod_ids():
    return [pod["metadata"]["uid"] for pod in pods()]


def settle(count):
    def is_settled():
        status = get("statefulset mailcluster")["status"]
        is_complete = status["replicas"] == status.get("availableReplicas") == count
        return is_complete and not any("deletionTimestamp" in pod["metadata"] for pod in pods())

    until(is_settled, f"{count} pods are available")


def scale(count):
    """The autoscaler uses the same subresource, and without metrics it leaves a number within its bounds alone."""
    sh(f"kubectl scale statefulset mailcluster --replicas {count}")
    settle(count)


def delete_pod(name):
    """kubectl's own wait can miss the deletion if the pod is replaced at once."""
    deleted = sh(f"kubectl get pod {name} --ignore-not-found --output jsonpath={{.metadata.uid}}")
    sh(f"kubectl delete pod {name} --ignore-not-found --wait=false")
    until(lambda: deleted not in pod_ids(), f"{name} has stopped")


def evict(name):
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    path = f"/api/v1/namespaces/mailcluster/pods/{name}/eviction"
    return attempt(f"kubectl create --raw {path} --filename -", json.dumps(eviction))


def versions():
    nodes = json.loads(sh(f"{EXEC} mailcluster cluster status --json"))["nodes"]
    return [node["version"].split("+")[0] for node in nodes if node["state"] == "up"]
