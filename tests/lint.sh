#!/usr/bin/env bash
# Checks scripts with flake8, mypy and shellcheck. Scripts listed in tests/unchecked-scripts.txt predate these checks.
# mypy checks everything except the scripts under tests/.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

python=() typed=() shell=()
while IFS= read -r file; do
  if [ ! -f "$file" ] || grep -qxF -- "$file" tests/unchecked-scripts.txt; then continue; fi
  first_line=
  IFS= read -r -n 100 first_line <"$file" || true
  if [[ $file == *.py || $first_line == '#!'*python* ]]; then
    python+=("$file")
    [[ $file == tests/* ]] || typed+=("$file")
  elif [[ $file == *.sh || $first_line == '#!'*sh ]]; then
    shell+=("$file")
  fi
done < <(git ls-files --cached --others --exclude-standard 2>/dev/null ||
  find . -type f -not -path '*/bin/*' -not -path '*/obj/*' -not -path './artifacts/*' -printf '%P\n')

status=0
[ ${#python[@]} -eq 0 ] || flake8 "${python[@]}" || status=1
[ ${#typed[@]} -eq 0 ] || mypy "${typed[@]}" || status=1
[ ${#shell[@]} -eq 0 ] || shellcheck "${shell[@]}" || status=1
echo "Checked ${#python[@]} Python and ${#shell[@]} shell scripts."
exit "$status"
