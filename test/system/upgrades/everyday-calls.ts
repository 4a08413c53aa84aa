/**
 * Everyday CLI calls, as one shell session per subject. A row has the exit code, a marker and the
 * command line:
 *
 *   =  scripts parse the output, so it must match the release's too
 *   ~  the output is for people, and may change
 *
 * Only this version gets a flag in brackets. It is the changelog's remedy for a changed default, so
 * it must restore the release's effects.
 */
export const sessions: Readonly<Record<string, string>> = {
  keys: String.raw`
    0 = lockstep put app/color blue
    0 = lockstep put app/color red --prev-kv
    0 = printf 'two\nlines\n' | lockstep put app/motd
    0 = lockstep put app/motd ''
    0 = lockstep get app/ --prefix
    0 = lockstep get app/color --rev 2 --print-value-only
    0 = lockstep get missing
    1 = lockstep get app/color --rev 99
    0 = printf 'create("owner") = "0"\n\nput owner me\n\nget owner\n\n' | lockstep txn
    0 = printf 'create("owner") = "0"\n\nput owner you\n\nget owner\n\n' | lockstep txn
    4 = lockstep watch owner --initial --exit-on-error -- sh -c 'cat; false'
    0 = lockstep del missing
    0 = lockstep del app/ --prefix
    1 = lockstep put
    1 = lockstep get owner --no-such-flag`,

  leases: `
    0 = lockstep lease grant 600 --id 7
    0 = lockstep put workers/a busy --lease 7
    1 = lockstep put workers/b busy --lease 8
    0 = lockstep lease revoke 7
    1 = lockstep lease revoke 7`,

  configuration: `
    0 ~ echo '{"db": {"port": 5432}, "pin": "12"}' >app.json; lockstep import app.json app/ --yes
    0 ~ lockstep import app.json app/ --check
    0 ~ echo 'db: {port: 5433}' >app.yaml; lockstep import app.yaml app/ --dry-run --merge
    5 ~ lockstep import app.yaml app/ --check --merge
    1 ~ lockstep import app.yaml app/ --merge
    0 ~ lockstep import app.yaml app/ --delete --yes
    0 ~ lockstep revert app/ --rev 2 --yes
    0 = lockstep export app/ copy.yaml >&2 && cat copy.yaml
    1 ~ echo '{' | lockstep import - app/ --format json --yes
    0 ~ echo '{"properties": {"pin": {"maxLength": 4}}}' >s.json; lockstep schema set app/ s.json
    1 = lockstep put app/pin 12345`,

  'locks, elections and jobs': `
    0 = lockstep lock nightly -- sh -c 'echo "$LOCKSTEP_LOCK $LOCKSTEP_TOKEN"'
    7 = lockstep lock nightly -- sh -c 'exit 7'
  127 = lockstep lock nightly -- no-such-program
  121 = lockstep lock nightly -- lockstep lock nightly --try -- echo ran
    0 = lockstep semaphore acquire gpu --limit 1 -- echo ran
  125 = lockstep semaphore acquire gpu --limit 2 -- echo ran
    0 = lockstep elect billing host-1 -- sh -c 'echo "$LOCKSTEP_ELECTION"'
    5 ~ lockstep jobs --check
    0 = lockstep lock backup --once-within 1h -- echo ran
    0 = lockstep lock backup --once-within 1h -- echo ran
    0 ~ lockstep jobs --check`,

  reboots: `
    0 ~ lockstep reboot groups set web --limit 2 --window 'Sat 02:00-05:00' --soak 1m
    1 ~ lockstep reboot groups set web --limit many
    0 ~ lockstep reboot fleet set --limit 10%
    0 ~ lockstep reboot pause --group web --reason sale
    0 ~ lockstep reboot pause --os-version 6.1.0-32-amd64
    0 ~ lockstep reboot resume --group web
    1 ~ lockstep reboot now no-such-host
    0 ~ lockstep reboot status
    0 ~ lockstep reboot groups remove web`,

  administration: `
    0 ~ lockstep health --cluster
    0 ~ lockstep status --cluster
    2 = lockstep get a --endpoints "$UNUSED_ADDRESS" --timeout 200ms
    0 ~ lockstep snapshot save backup.snap && test -s backup.snap
    0 ~ lockstep snapshot restore backup.snap --data-dir restored && test -d restored
    1 ~ truncate -s -1 backup.snap; lockstep snapshot status backup.snap
    0 ~ lockstep role add app && lockstep role grant-permission app readwrite app/ --prefix
    0 ~ lockstep user add app:secret && lockstep user grant-role app app
    0 ~ lockstep user add root:secret && lockstep user grant-role root root && lockstep auth enable
    1 = lockstep get app/a
    0 = lockstep put app/a 1 --user app:secret
    1 = lockstep put other 1 --user app:secret`,

  'empty values and environment files': `
    0 = lockstep put app/motd hello
    0 = lockstep put app/motd '' </dev/null
    0 ~ echo port=1 | lockstep import - env/ --format env --yes
    0 ~ echo PORT=1 | lockstep import - env/ --format env --yes --delete
    0 ~ echo http_proxy=a | lockstep import - env/ --format env --yes --merge
    0 ~ echo HTTP_PROXY=b | lockstep import - env/ --format env --yes --merge
    0 = lockstep export env/ --format env`,
};
