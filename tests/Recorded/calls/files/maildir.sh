#!/usr/bin/env bash
# Writes a Maildir as Dovecot does, into the given directory. Git keeps neither file times nor empty directories.
set -euo pipefail
mkdir -p "$1"/{,.Projects.2023/,.Sent/}{cur,new,tmp}
cd "$1"

# message DIRECTORY NUMBER [INFO]
message() {
  local time=$((1700000000 + $2 * 86400))
  local file=$1/$time.M$2P1.old${3:-}
  printf 'From: bob@far.test\nMessage-ID: <%s@far.test>\nSubject: Message %s\n\nText\n' "$2" "$2" >"$file"
  touch -d "@$time" "$file"
}

message cur 1 :2,S
message cur 2 :2,FRSa
message new 3
message .Projects.2023/cur 4 :2,S
printf '3 V1600000000 N12\n5 :1700086400.M1P1.old\n8 :1700172800.M2P1.old\n11 :1700259200.M3P1.old\n' >dovecot-uidlist
printf '3 V1600000001 N2\n1 :1700345600.M4P1.old\n' >.Projects.2023/dovecot-uidlist
printf '0 Invoices\n' >dovecot-keywords
printf 'V\t2\n\nSent\nProjects\t2023\n' >subscriptions
