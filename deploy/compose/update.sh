#!/usr/bin/env bash
# Applies a new image or changed settings to the nodes of docker-compose.yml, one node after the other.
# "docker compose up" would replace them all together. Run it in the directory in which you run Compose.
set -euo pipefail
if [ $# -gt 0 ]; then
  echo "Usage: $0" >&2
  exit 2
fi

job() { docker compose run --rm --no-deps -T job "$@" </dev/null; }

health() {
  local container
  container=$(docker compose ps --quiet "$1")
  [ -z "$container" ] || docker inspect --format '{{.State.Health.Status}}' "$container"
}

if ! job upgrade check --new-node; then
  echo "No node was replaced. Correct or undo the change now, because a node that restarts reads the changed file." >&2
  exit 1
fi

# Nodes that do not serve come first, so that a second run never takes down a second node.
services=$(docker compose config --services | grep '^node' | sort)
failed='' healthy=''
for node in $services; do
  if [ "$(health "$node")" = healthy ]; then healthy+=" $node"; else failed+=" $node"; fi
done

for node in $failed $healthy; do
  if ! docker compose up --detach --no-deps --no-build --force-recreate --wait "$node"; then
    echo "$node is not ready, so the update stops here. See: docker compose logs $node" >&2
    exit 1
  fi
  # HAProxy needs two health checks to use the node, and the shards move back to it.
  sleep 15
done
echo "All nodes are updated."
