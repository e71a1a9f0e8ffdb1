#!/usr/bin/env bash
# Unpacks the packages of a Debian release, with all their dependencies, into a folder. Nothing is installed, so they
# may be newer than the system's, or conflict with them. It uses the mirror that the system uses.
#
#   tests/unpack-debian.sh FOLDER RELEASE PACKAGE...
set -euo pipefail
folder=$1 release=$2
[ ! -d "$folder" ] || exit 0

mkdir -p "$(dirname "$folder")"
work=$(mktemp -d)
chmod 755 "$work" # apt downloads as another user.
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{lists/partial,cache/archives/partial,root}
: >"$work/status"
mirror=$(apt-get indextargets --no-release-info --format "\$(REPO_URI)" | awk '/\/debian(\.list)?\/$/ && !found++')
: "${mirror:?apt has no Debian source.}"
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $release main" >"$work/sources.list"
apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::Cache=$work/cache"
  -o "Dir::State::Lists=$work/lists" -o "Dir::State::status=$work/status" -o Acquire::Retries=3)
"${apt[@]}" update
"${apt[@]}" install -y --download-only --no-install-recommends "${@:3}"
for package in "$work"/cache/archives/*.deb; do dpkg-deb -x "$package" "$work/root"; done
# A move between file systems can be interrupted, and the next run would take the folder for complete.
mv "$work/root" "$folder.$$"
mv -T "$folder.$$" "$folder"
