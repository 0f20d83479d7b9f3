# Checks the output file of a running ping (iputils or BusyBox).
# shellcheck shell=bash

reply_numbers() { sed -n 's/.* bytes from .*seq=\([0-9]*\) .*/\1/p' "$1" | sort -nu; }

# expect_no_lost_ping FILE...: waits for five new replies in each file, then fails if any sequence number is missing.
expect_no_lost_ping() {
  local file deadline=$((SECONDS + 60))
  local -A expected
  for file; do expected[$file]=$(($(reply_numbers "$file" | wc -l) + 5)); done
  for file; do
    until [ "$(reply_numbers "$file" | wc -l)" -ge "${expected[$file]}" ]; do
      [ $SECONDS -lt $deadline ] || { echo "$file: ping receives no replies" >&2; return 1; }
      sleep 0.5
    done
    reply_numbers "$file" | awk -v file="$file" '
      NR > 1 && $1 != last + 1 { print file ": no reply to pings " last + 1 " to " $1 - 1; lost = 1 }
      { last = $1 }
      END { exit lost }' >&2 || return
  done
}
