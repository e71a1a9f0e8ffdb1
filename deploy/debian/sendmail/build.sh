#!/usr/bin/env bash
# Builds the package that provides mail-transport-agent. It has only scripts, which call the program of the main package.
#   build.sh VERSION FOLDER
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"

install -D -m 0755 "$here/sendmail" "$root/usr/sbin/sendmail"
install -D -m 0644 "$here/sendmail.json" "$root/etc/mailcluster/sendmail.json"
install -D -m 0644 -t "$root/lib/systemd/system" "$here/mailcluster-sendmail.service"
install -D -m 0644 "$here/../../../LICENSE" "$root/usr/share/doc/mailcluster-sendmail/copyright"
install -d "$root/usr/bin" "$root/usr/lib" "$root/DEBIAN"
for link in bin/mailq bin/newaliases lib/sendmail; do
  ln -s ../sbin/sendmail "$root/usr/$link"
done
install -m 0755 "$here/postinst" "$here/prerm" "$here/postrm" "$root/DEBIAN"
echo "interest-noawait /usr/lib/mailcluster" >"$root/DEBIAN/triggers"
echo /etc/mailcluster/sendmail.json >"$root/DEBIAN/conffiles"
sed -e "s/@VERSION@/$1/" -e "s/@SIZE@/$(du -sk --apparent-size "$root" | cut -f1)/" "$here/control" >"$root/DEBIAN/control"
dpkg-deb --build --root-owner-group -Zgzip "$root" "$2/mailcluster-sendmail_$1_all.deb"
