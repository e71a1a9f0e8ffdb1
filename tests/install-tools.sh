#!/usr/bin/env bash
# Installs the Debian packages that the named test suites need and that are missing. Called by ./test.sh.
# When not run as root, it prints the command to install them instead.
# Debian has no Helm or Kubernetes servers, so the group "kubernetes" gets them from conda-forge. So do the groups
# "objects" and "upgrades" for Garage, an S3 server.
#
# The quick tier gets clients and PostgreSQL, but no other server. No installed package is ever removed.
#
#   [MAILCLUSTER_TIER=quick] tests/install-tools.sh SUITE...
set -euo pipefail

# Each entry is PROGRAM:PACKAGE. PROGRAM is a command, or an absolute path that may contain wildcards.
postgres=('/usr/lib/postgresql/*/bin/initdb:postgresql')
basics=(curl:curl python3:python3 openssl:openssl sqlite3:sqlite3 ps:procps runuser:util-linux ip:iproute2
  script:bsdutils strace:strace "${postgres[@]}")
readers=(getmail:getmail6 mutt:mutt mbsync:isync offlineimap:offlineimap3)
dovecot=(dovecot:dovecot-core /usr/lib/dovecot/pop3:dovecot-pop3d /usr/lib/dovecot/imap:dovecot-imapd)
chromium='chromium-headless-shell:chromium-headless-shell'
gssapi=('/usr/lib*/*/gssntlmssp/gssntlmssp.so:gss-ntlmssp')
clients=("${readers[@]}" "${gssapi[@]}" swaks:swaks '/usr/lib/*/perl5/*/Net/SSLeay.pm:libnet-ssleay-perl' mpop:mpop
  fetchmail:fetchmail msmtp:msmtp gsasl:gsasl)
mkdocs=(/usr/bin/mkdocs:mkdocs /usr/share/mkdocs/themes/material:mkdocs-material)
dateutil=/usr/lib/python3/dist-packages/dateutil:python3-dateutil

needs() {
  if [ "${MAILCLUSTER_TIER:-}" = quick ]; then
    echo "${basics[@]}" "${clients[@]}" "$dateutil" xmllint:libxml2-utils
    return
  fi
  case $1 in
    Lint) echo flake8:flake8 mypy:mypy shellcheck:shellcheck "${mkdocs[@]}" ;;
    Shared.Tests) echo sieve-test:dovecot-sieve ;;
    Actors.Tests) echo "${basics[@]}" pgbouncer:pgbouncer ;;
    Remote.Tests) echo /usr/sbin/opendkim:opendkim openssl:openssl smtp-sink:postfix ;;
    Calendars.Tests) echo "$dateutil" ;;
    Frontend.Tests)
      echo promtool:prometheus xmllint:libxml2-utils "${gssapi[@]}" "${basics[@]}"
      echo named:bind9 nsupdate:bind9-dnsutils knotd:knot ;;
    Deployment) echo promtool:prometheus haproxy:haproxy openssl:openssl ;;
    quick | operations)
      echo "${basics[@]}" "${clients[@]}" promtool:prometheus
      echo smtp-source:postfix
      echo krb5kdc:krb5-kdc kadmin.local:krb5-admin-server kinit:krb5-user
      echo "${dovecot[@]}" fail2ban-regex:fail2ban ;;
    certificates) echo "${basics[@]}" pebble:pebble thunderbird:thunderbird promtool:prometheus ;;
    crashes) echo "${basics[@]}" eatmydata:eatmydata ;;
    imports) echo "${basics[@]}" "${dovecot[@]}" "${readers[@]}" mpop:mpop fetchmail:fetchmail postfix:postfix ;;
    cluster) echo "${basics[@]}" faketime:faketime tmux:tmux promtool:prometheus ;;
    failover) echo "${basics[@]}" "${readers[@]}" smtp-source:postfix; needs browsers ;;
    browsers)
      echo "${basics[@]}" "$chromium" php:php-cli oathtool:oathtool "${mkdocs[@]}"
      echo /usr/share/roundcube/plugins/archive/archive.php:roundcube-plugins
      echo /usr/share/roundcube/bin/gc.sh:roundcube-core /usr/share/doc/roundcube-sqlite3:roundcube-sqlite3 ;;
    console) echo "${basics[@]}" "$chromium" oathtool:oathtool ;;
    filters)
      echo "${basics[@]}" rspamd:rspamd redis-server:redis-server
      echo clamd:clamav-daemon clamav-milter:clamav-milter ;;
    tls) echo "${basics[@]}" testssl:testssl.sh ;;
    directories)
      echo "${basics[@]}" slapd:slapd ldapmodify:ldap-utils samba:samba samba-tool:samba-common-bin winbindd:winbind
      echo /usr/share/samba/setup/ad-schema:samba-ad-provision
      echo '/usr/lib/*/samba/ldb/samba_dsdb.so:samba-dsdb-modules'
      echo '/usr/lib/*/samba/vfs/acl_xattr.so:samba-vfs-modules' ;;
    sieve)
      echo "${basics[@]}" sieve-connect:sieve-connect; needs browsers
      echo /usr/share/roundcube/plugins/managesieve/managesieve.php:roundcube-plugins
      echo "${dovecot[@]}" /usr/lib/dovecot/managesieve:dovecot-managesieved
      echo /usr/share/php/Net/Sieve.php:php-net-sieve ;;
    sharing)
      echo "${dovecot[@]}" mbsync:isync thunderbird:thunderbird; needs browsers
      echo /usr/share/roundcube/plugins/acl/acl.php:roundcube-plugins ;;
    sso) echo glewlwyd:glewlwyd msmtp:msmtp thunderbird:thunderbird; needs browsers ;;
    policy) echo "${basics[@]}" smtp-source:postfix ;;
    calendars)
      echo "${basics[@]}" vdirsyncer:vdirsyncer khal:khal /usr/lib/python3/dist-packages/caldav:python3-caldav
      echo thunderbird:thunderbird krb5kdc:krb5-kdc kadmin.local:krb5-admin-server kinit:krb5-user ;;
    sending)
      echo "${basics[@]}" dkimverify:python3-dkim /usr/lib/python3/dist-packages/authres:python3-authres
      echo /usr/lib/python3/dist-packages/spf.py:python3-spf
      echo /usr/lib/python3/dist-packages/authheaders:python3-authheaders ;;
    containers)
      echo "${basics[@]}" buildah:buildah crun:crun debootstrap:debootstrap dpkg-scanpackages:dpkg-dev
      echo iptables:iptables conntrack:conntrack dnsmasq:dnsmasq-base haproxy:haproxy ;;
    objects) echo "${basics[@]}" rclone:rclone promtool:prometheus ;;
    kubernetes) echo promtool:prometheus ;;
    load | packages | upgrades) echo "${basics[@]}" ;;
  esac
}

is_installed() {
  case $1 in
    /*) compgen -G "$1" >/dev/null ;;
    *) PATH=$PATH:/usr/sbin:/sbin command -v "$1" >/dev/null ;;
  esac
}

# tests/Deployment looks for the tools in this directory, and then on PATH.
install_kubernetes_tools() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/mailcluster/kubernetes program missing=() output
  local packages=(kubernetes-helm kubernetes-client kubernetes-server etcd)
  for program in helm kubectl kube-apiserver kube-controller-manager kube-scheduler etcd; do
    [ -x "$prefix/bin/$program" ] || is_installed "$program" || missing+=("$program")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  if ! command -v micromamba >/dev/null; then
    echo "The Kubernetes tests are skipped because these programs are missing: ${missing[*]}"
    echo "Put them on PATH, or install micromamba and run the tests again. With conda, run:"
    echo "  conda create -p $prefix -c conda-forge ${packages[*]}"
    return
  fi
  echo "Installing in $prefix: ${packages[*]}"
  if ! output=$(micromamba create -y -q -p "$prefix" -c conda-forge "${packages[@]}" 2>&1); then
    tail -n 20 <<<"$output"
    echo "The Kubernetes tools could not be installed. The tests that need them will fail."
  fi
}

# Helm 3 patches objects in another way than Helm 4, so upgrades are tested with both.
install_helm_3() {
  local cache=${XDG_CACHE_HOME:-$HOME/.cache}/mailcluster
  [ ! -x "$cache/kubernetes/bin/helm3" ] && command -v micromamba >/dev/null || return 0
  if micromamba create -y -q -p "$cache/helm3" -c conda-forge kubernetes-helm=3 >/dev/null; then
    install -D "$cache/helm3/bin/helm" "$cache/kubernetes/bin/helm3"
  else
    echo "Helm 3 could not be installed. The tests that need it will fail."
  fi
}

if [[ " $* " == *" kubernetes "* ]]; then
  install_kubernetes_tools
  install_helm_3
fi

# tests/Testing/S3Server.cs looks for the program in this directory, and then on PATH.
install_garage() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/mailcluster/objects output
  if [ -x "$prefix/bin/garage" ] || is_installed garage; then return; fi
  if ! command -v micromamba >/dev/null; then
    echo "The S3 tests are skipped because garage is missing."
    echo "Put it on PATH, or install micromamba and run the tests again. With conda, run:"
    echo "  conda create -p $prefix -c conda-forge 'garage>=2'"
    return
  fi
  echo "Installing in $prefix: garage"
  if ! output=$(micromamba create -y -q -p "$prefix" -c conda-forge 'garage>=2' 2>&1); then
    tail -n 20 <<<"$output"
    echo "Garage could not be installed. The tests that need it will fail."
  fi
}

if [[ " $* " == *" objects "* || " $* " == *" upgrades "* ]]; then install_garage; fi

# The aerc of Debian 12 has no JMAP.
if [[ " $* " == *" cluster "* ]]; then
  "$(dirname "$0")/unpack-debian.sh" "${XDG_CACHE_HOME:-$HOME/.cache}/mailcluster/aerc-trixie" trixie aerc ||
    echo "aerc could not be downloaded. The tests that need it will fail."
fi

# The console's tests run axe-core in the browser. It is not in Debian, so it comes from npm.
install_axe() {
  local version=4.14.2 cache=${XDG_CACHE_HOME:-$HOME/.cache}/mailcluster archive
  [ ! -s "$cache/axe-core-$version.js" ] && command -v npm >/dev/null || return 0
  mkdir -p "$cache"
  if archive=$cache/$(cd "$cache" && npm pack --silent "axe-core@$version"); then
    tar -xzOf "$archive" package/axe.min.js >"$cache/axe-core-$version.js"
    rm -f "$archive"
  else
    echo "axe-core could not be installed. The tests that need it will fail."
  fi
}

# So do oidc-provider, at which the group "sso" logs in, the JMAP library jmap-jam and Nodemailer.
install_module() {
  local name=$1 version=$2 folder
  folder=${XDG_CACHE_HOME:-$HOME/.cache}/mailcluster/$name-$version
  [ ! -d "$folder/node_modules/$name" ] && command -v npm >/dev/null || return 0
  npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$folder" "$name@$version" ||
    echo "$name could not be installed. The tests that need it will fail."
}

# The example of a generated client has a lock file. ApiClientTests finds its packages by the hash of that file.
install_billing_client() {
  local example hash folder
  example=$(dirname "$0")/../examples/billing-client
  hash=$(sha256sum <"$example/package-lock.json")
  folder=${XDG_CACHE_HOME:-$HOME/.cache}/mailcluster/billing-client-${hash:0:12}
  # npm writes this file last, so an interrupted installation is repeated.
  [ ! -f "$folder/node_modules/.package-lock.json" ] && command -v npm >/dev/null || return 0
  mkdir -p "$folder"
  cp "$example/package.json" "$example/package-lock.json" "$folder"
  if ! (cd "$folder" && npm ci --silent --no-audit --no-fund --ignore-scripts); then
    rm -rf "$folder"
    echo "The packages of examples/billing-client could not be installed. The tests that need them will fail."
  fi
}

# Debian's Node.js is older than the version in .node-version, so it is not installed here.
check_node() {
  local required found
  required=$(cat "$(dirname "$0")/../.node-version")
  found=$(node --print 'process.versions.node.split(".")[0]' 2>/dev/null) || found=0
  [ "$found" -ge "$required" ] && return
  echo "Some tests cannot run because Node.js $required is missing: https://nodejs.org/download"
  return 1
}

install_from_npm() {
  [[ ! " $* " =~ \ (browsers|console|sieve)\  ]] || install_axe
  [[ " $* " != *" sso "* ]] || install_module oidc-provider 9.17.0
  [[ " $* " != *" cluster "* ]] || install_module jmap-jam 0.13.1
  [[ " $* " != *" quick "* && " $* " != *" operations "* ]] || install_module nodemailer 11.4.4
  [[ " $* " != *" operations "* ]] || install_billing_client
}

npm_groups=' (browsers|console|sieve|sso|cluster|quick|operations) '
if [[ ${MAILCLUSTER_TIER:-} != quick && " $* " =~ $npm_groups ]] && check_node; then
  install_from_npm "$@"
fi

mapfile -t packages < <(
  for suite in "$@"; do needs "$suite"; done | tr ' ' '\n' | while IFS=: read -r program package; do
    is_installed "$program" || echo "$package"
  done | sort -u)
[ ${#packages[@]} -gt 0 ] || exit 0

if [ "$(id -u)" != 0 ]; then
  echo "Some tests are skipped because programs are missing. To install them:"
  echo "  sudo apt-get install -y --no-remove --no-install-recommends ${packages[*]}"
  exit 0
fi

echo "Installing: ${packages[*]}"
export DEBIAN_FRONTEND=noninteractive
log=$(mktemp)
temporary=("$log")
trap 'rm -f "${temporary[@]}"' EXIT

# Postfix, for example, would replace the machine's own mail server.
install=(apt-get -qq install -y --no-install-recommends)
apt-get -qq update >"$log" 2>&1 || true
removed=$("${install[@]}" --simulate "${packages[@]}" 2>>"$log" | awk '$1 == "Remv" { print $2 }' | xargs) || true
if [ -n "$removed" ]; then
  echo "No package was installed, because that would remove: $removed"
  echo "Run these tests in a container or a virtual machine. ./test.sh without options needs no mail server."
  exit 1
fi

# The tests start their own servers, so no package may start a service or set one up.
if [ ! -e /usr/sbin/policy-rc.d ]; then
  temporary+=(/usr/sbin/policy-rc.d)
  printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
  chmod 755 /usr/sbin/policy-rc.d
fi
mkdir -p /etc/postgresql-common
if [ ! -e /etc/postgresql-common/createcluster.conf ]; then
  echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf
fi
if [[ " ${packages[*]} " == *" postfix "* ]] && command -v debconf-set-selections >/dev/null; then
  echo 'postfix postfix/main_mailer_type select No configuration' | debconf-set-selections
fi

if ! "${install[@]}" --no-remove "${packages[@]}" >>"$log" 2>&1; then
  tail -n 20 "$log"
  echo "The packages could not be installed. The tests that need them will fail."
fi
