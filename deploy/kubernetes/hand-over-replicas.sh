#!/usr/bin/env bash
# Hands the number of nodes over from Helm to the autoscaler. It changes no pod. No Helm command may be running.
# Run it before you go from the chart of 0.8.0, or from a fixed size, to an autoscaled revision (docs/helm.md).
#
#   hand-over-replicas.sh NAMESPACE RELEASE
set -euo pipefail
if [ $# -ne 2 ]; then
  echo "Usage: $0 NAMESPACE RELEASE" >&2
  exit 2
fi
release=$2
kubectl=(kubectl --namespace "$1")

name=$("${kubectl[@]}" get statefulset "$release" --output 'jsonpath={.metadata.labels.app\.kubernetes\.io/name}')
if [ "$name" != mailcluster ]; then
  echo "$release is not a release of MailCluster. Nothing was changed." >&2
  exit 1
fi

revisions=$("${kubectl[@]}" get secrets --selector "owner=helm,name=$release" \
  --output 'jsonpath={range .items[*]}{.metadata.labels.version}{"\n"}{end}' | sort -n)
if [ -z "$revisions" ]; then
  echo "The namespace $1 has no secrets of a Helm release named $release. Nothing was changed." >&2
  exit 1
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A revision without a number needs the hook of the chart's rollback-guard.yaml.
guard=$release-run-hand-over-replicas.sh-first
manifest="apiVersion: v1\nkind: ConfigMap\nmetadata: { name: $guard }\ndata: { autoscaling: 'true' }"
hook=$(printf '{"name":"%s","kind":"ConfigMap","manifest":"%s",%s}' "$guard" "$manifest" \
  '"events":["pre-rollback"],"delete_policies":["hook-succeeded"]')
is_guarded=$("${kubectl[@]}" get configmap "$guard" --ignore-not-found --output name)

# mend JSON: prints a stored revision without the number, and with that hook in place of the one that sets the guard.
mend() {
  local add_hook
  case $1 in
    *'"events":["pre-rollback"]'*) add_hook='' ;;
    *'"hooks":[{"name":'*) add_hook='s/"hooks":\[(\{"name":)/"hooks":['${hook//\\/\\\\}',\1/' ;;
    *) add_hook='s/^\{/{"hooks":['${hook//\\/\\\\}'],/' ;;
  esac
  sed -E -e 's/\\n  replicas: ?[0-9]*(\\n  serviceName: )/\1/' \
    -e 's/("pre-upgrade"),"pre-rollback"/\1/' -e "$add_hook" <<<"$1"
}

# Helm 3 deletes a field that the stored manifest has and the new one lacks, and a rollback applies a stored number.
# Helm's manual describes this way to edit a revision under "Updating API Versions of a Release Manifest".
for revision in $revisions; do
  secret=sh.helm.release.v1.$release.v$revision
  stored=$("${kubectl[@]}" get secret "$secret" --output 'jsonpath={.data.release}' | base64 -d | base64 -d | gzip -d)

  # A rollback that the guard has refused has changed nothing, but its revision would block every upgrade.
  if [[ -n $is_guarded && $stored == *'"status":"pending-rollback"'*'"events":["pre-rollback"]'* ]]; then
    "${kubectl[@]}" delete secret "$secret" >/dev/null
    echo "Removed revision $revision, a refused rollback."
    continue
  fi

  latest=$revision
  mended=$(mend "$stored")
  if [ "$mended" != "$stored" ]; then
    encoded=$(gzip <<<"$mended" | base64 | tr -d '\n')
    printf '{"stringData": {"release": "%s"}}' "$encoded" >"$work/patch"
    "${kubectl[@]}" patch secret "$secret" --type merge --patch-file "$work/patch" >/dev/null
    echo "Revision $revision no longer sets the number of nodes."
  fi
done

# With Helm 4, Kubernetes resets a field when its last manager drops it. See "Transferring ownership" in its manual.
replicas=$("${kubectl[@]}" get statefulset "$release" --output 'jsonpath={.spec.replicas}')
"${kubectl[@]}" apply --server-side --field-manager hand-over-replicas --filename - >/dev/null <<END
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "$release"
  annotations:
    mailcluster/handed-over-at-revision: "$latest"
spec:
  replicas: $replicas
END
"${kubectl[@]}" delete configmap "$guard" --ignore-not-found >/dev/null
echo "The cluster keeps its $replicas nodes. You can now upgrade or roll back."
