#!/usr/bin/env bash
# Makes what is installed elsewhere, all from one build, and puts it into FOLDER (default: artifacts/packages):
#
#   mailcluster-VERSION-linux-ARCH    one file that needs nothing installed
#   mailcluster_VERSION_ARCH.deb      the same for Debian and Ubuntu, with a systemd unit
#   mailcluster-sendmail_VERSION_all.deb    /usr/sbin/sendmail for cron and PHP
#   MailCluster.VERSION.nupkg         a .NET tool: dotnet tool install --global --add-source FOLDER MailCluster
#   mailcluster.sh, mailcluster.service    a wrapper and a systemd unit, for the single file and the tool
#
#   ./package.sh [FOLDER]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
# shellcheck source=build-settings.sh
source ./build-settings.sh

case "${1:-}" in -h|--help) sed -n '2,10s/^# \{0,1\}//p' "$0"; exit 0 ;; -*) echo "unknown option: $1" >&2; exit 2 ;; esac
out=${1:-artifacts/packages}
mkdir -p "$out"
out=$(cd "$out" && pwd)
version=$(sed -n 's:.*<Version>\(.*\)</Version>.*:\1:p' Directory.Build.props)
case $(uname -m) in
  x86_64) runtime=linux-x64 debian=amd64 ;;
  aarch64) runtime=linux-arm64 debian=arm64 ;;
  *) echo "no packages for $(uname -m)" >&2; exit 1 ;;
esac
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
quietly() { "$@" >"$work/log" 2>&1 || { cat "$work/log" >&2; exit 1; }; }

rm -f "$out"/mailcluster-* "$out"/mailcluster_* "$out"/MailCluster.*.nupkg
# A build by "pack" itself would replace the precompiled program in the build folder with the portable one.
quietly build_without_analyzers src/Frontend -v q -p:RestoreLockedMode=true
quietly dotnet pack src/Frontend --no-build -c Release -v q -nodereuse:false -o "$out"
quietly compile publish src/Frontend -v q -r "$runtime" --self-contained \
  -p:PrecompiledLibraries="$PWD/src/Frontend/obj/Release/net11.0/precompiled" \
  -p:BuildProjectReferences=false -p:RunAnalyzers=false -p:PublishSingleFile=true -p:IncludeNativeLibrariesForSelfExtract=true -p:DebugType=none -o "$work/publish"
program=$out/mailcluster-$version-$runtime
install -m 0755 "$work/publish/mailcluster" "$program"
install -m 0755 deploy/debian/mailcluster "$out/mailcluster.sh"
install -m 0644 deploy/debian/mailcluster.service "$out"

# ---- Debian: files under the names that they will have, and what is done around them
if ! command -v dpkg-deb >/dev/null; then
  echo "dpkg-deb is missing: no package for Debian and Ubuntu" >&2
else
  root=$work/root
  install -D -m 0755 "$program" "$root/usr/lib/mailcluster/mailcluster"
  install -D -m 0755 deploy/debian/mailcluster "$root/usr/bin/mailcluster"
  install -D -m 0644 deploy/debian/mailcluster.service "$root/lib/systemd/system/mailcluster.service"
  install -D -m 0644 deploy/debian/mailcluster.json "$root/etc/mailcluster/mailcluster.json"
  # The pages keep the layout of the repository, so that their relative links work.
  manual=$root/usr/share/doc/mailcluster
  install -d "$manual"
  "$program" licenses >"$manual/copyright"
  "$program" licenses --sbom >"$manual/mailcluster.cdx.json"
  chmod 0644 "$manual/copyright" "$manual/mailcluster.cdx.json"
  install -m 0644 README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE "$manual"
  install -D -m 0644 deploy/fail2ban/mailcluster.conf "$root/usr/share/mailcluster/fail2ban/mailcluster.conf"
  install -m 0644 deploy/helm/mailcluster/files/roundcube.php "$root/usr/share/mailcluster"
  install -m 0644 src/Web/Assets/htmx-license.txt "$manual"
  find docs -type f -exec install -D -m 0644 {} "$manual/{}" \;
  install -D -m 0644 -t "$manual/scenarios" scenarios/*.json
  install -D -m 0644 -t "$manual/examples/billing-client" \
    examples/billing-client/{README.md,billing.ts,package.json,package-lock.json,tsconfig.json}
  # A comment in the packaged configuration names this path.
  ln -s docs/configuration.md "$manual/configuration.md"
  # What the program says of itself, for man(1) and for the shells.
  install -d "$root/usr/share/man/man1" "$root/usr/share/bash-completion/completions" \
    "$root/usr/share/zsh/vendor-completions" "$root/usr/share/fish/vendor_completions.d"
  "$program" docs man | gzip -9n >"$root/usr/share/man/man1/mailcluster.1.gz"
  "$program" completion bash >"$root/usr/share/bash-completion/completions/mailcluster"
  "$program" completion zsh >"$root/usr/share/zsh/vendor-completions/_mailcluster"
  "$program" completion fish >"$root/usr/share/fish/vendor_completions.d/mailcluster.fish"
  install -d "$root/DEBIAN"
  install -m 0755 deploy/debian/{preinst,postinst,prerm,postrm} "$root/DEBIAN"
  echo /etc/mailcluster/mailcluster.json >"$root/DEBIAN/conffiles"
  sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$debian/" \
    -e "s/@SIZE@/$(du -sk --apparent-size "$root" | cut -f1)/" deploy/debian/control >"$root/DEBIAN/control"
  # gzip: every dpkg reads it, and it takes a sixth of the time of xz for a tenth more octets.
  # Level 6 is gzip's own default; dpkg's level 9 takes much longer for almost the same size.
  quietly dpkg-deb --build --root-owner-group -Zgzip -z6 "$root" "$out/mailcluster_${version}_$debian.deb"
  quietly deploy/debian/sendmail/build.sh "$version" "$out"
fi
ls -1sh "$out" | tail -n +2
