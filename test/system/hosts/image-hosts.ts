/**
 * Makes containers behave like Flatcar or bootc hosts. Neither Debian nor conda-forge packages their
 * updaters, so scripts imitate the output, marker files and units found in their sources.
 */
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { root } from '../../released/history.ts';
import { write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import type { Guest } from './guest.ts';
import { packageUnderTest, webProgram } from './guest-system.ts';
import { outside } from './network.ts';
import { quoted, shell } from './shell.ts';

/** Each holds a version and its defect. `offered` stands for the update server or the registry. */
const [offered, staged, booted] = ['offered', 'staged', 'booted'].map((one) => `/var/${one}-image`);
const completed = '/run/update_engine_autoupdate_completed';
const units = '/usr/lib/systemd/system';

export interface ImageSystem {
  readonly name: string;
  readonly files: Readonly<Record<string, string>>;
  /** The units that the image enables, each with its target. */
  readonly enabled: Readonly<Record<string, string>>;
  /** Runs at each boot, with `$version` set. */
  readonly boot: string;
  /** What an operator runs on a broken host once a fixed image is out. */
  readonly repair: string;
  /** Makes half a day go by for the updater. */
  readonly wait: string;
}

export const flatcar: ImageSystem = {
  name: 'flatcar',
  files: {
    '/usr/bin/update_engine_client': `#!/bin/sh
case $1 in
  -status)
    operation=IDLE version=0.0.0
    if [ -e ${completed} ]; then operation=UPDATED_NEED_REBOOT; read -r version _ <${staged}; fi
    echo 'I20260101 00:00:00.000000 1 update_engine_client.cc:241] Querying Update Engine status...' >&2
    printf '%s\\n' LAST_CHECKED_TIME=0 PROGRESS=0.000000 CURRENT_OP=UPDATE_STATUS_$operation NEW_VERSION=$version NEW_SIZE=0 ;;
  -reset_status) rm -f ${completed} ;;
  -check_for_update | -update)
    if [ -e ${completed} ] || cmp -s ${offered} ${booted}; then exit; fi
    cp ${offered} ${staged}; touch ${completed} /run/reboot-required ;;
  *) exit 1 ;;
esac
`,
    [`${units}/update-engine.service`]: `[Service]
ExecStart=/bin/sh -c 'while sleep 5; do update_engine_client -check_for_update; done'
`,
    [`${units}/locksmithd.service`]: `[Service]
ExecStart=/bin/sh -c 'until [ -e ${completed} ]; do sleep 1; done; systemctl reboot'
[Install]
WantedBy=multi-user.target
`,
  },
  enabled: { 'update-engine.service': 'multi-user', 'locksmithd.service': 'multi-user' },
  boot: `printf 'ID="flatcar"\\nID_LIKE="coreos"\\nVERSION="%s"\\n' $version >/etc/os-release`,
  repair: 'update_engine_client -update && systemctl reboot',
  wait: `touch --no-create -d '13 hours ago' ${completed}`,
};

export const bootc: ImageSystem = {
  name: 'bootc',
  files: {
    '/usr/bin/bootc': `#!/bin/sh
entry() {
  if [ ! -e $1 ]; then echo null; return; fi
  printf '{"image":{"image":{"image":"registry.example/web","transport":"registry"},"version":"%s","imageDigest":"sha256:%s"},"incompatible":false,"pinned":false}' \\
    $(cut -d' ' -f1 $1) $(sha256sum <$1 | cut -c-64)
}
case $1 in
  status)
    printf '{"apiVersion":"org.containers.bootc/v1","kind":"BootcHost","status":{"staged":%s,"booted":%s,"rollback":null,"rollbackQueued":false,"type":"bootcHost"}}' \\
      "$(entry ${staged})" "$(entry ${booted})" ;;
  upgrade)
    if cmp -s ${offered} ${booted}; then exit; fi
    if ! cmp -s ${offered} ${staged}; then
      cp ${offered} ${staged}; touch /run/ostree/staged-deployment
      printf 'bootc: Reboot required for image: sha256:0' >/run/reboot-required
    fi
    if [ "$2" = --apply ]; then systemctl reboot; fi ;;
  *) exit 1 ;;
esac
`,
    [`${units}/bootc-fetch-apply-updates.service`]: `[Service]
Type=oneshot
ExecStart=/usr/bin/bootc upgrade --apply --quiet
`,
    [`${units}/bootc-fetch-apply-updates.timer`]: `[Timer]
OnActiveSec=5s
OnUnitInactiveSec=5s
AccuracySec=1s
[Install]
WantedBy=timers.target
`,
  },
  enabled: { 'bootc-fetch-apply-updates.timer': 'multi-user' },
  boot: `printf 'ID="centos"\\nID_LIKE="rhel fedora"\\n' >/etc/os-release
mkdir -p /run/ostree; touch /run/ostree-booted; mount --bind -o ro /opt /opt`,
  repair: 'bootc upgrade --apply',
  wait: 'true',
};

function filesOf(system: ImageSystem): Record<string, string> {
  return {
    ...system.files,
    '/usr/bin/boot-image': `#!/bin/sh -e
if [ -e ${staged} ] && ! grep -q unbootable ${staged}; then cp ${staged} ${booted}; fi
rm -f ${staged}
read -r version _ <${booted}
${system.boot}
mount --bind -o ro /usr /usr
`,
    '/etc/systemd/system/boot-image.service': `[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/bin/boot-image
[Install]
WantedBy=sysinit.target
`,
    // Like Flatcar's containerd, this service is enabled only under /usr.
    [`${units}/runtime.service`]: `[Service]
ExecStart=/bin/sh -c '! grep -q no-runtime ${booted} && sleep infinity'
[Install]
WantedBy=multi-user.target
`,
    [`${units}/multi-user.target.d/runtime.conf`]: '[Unit]\nUpholds=runtime.service\n',
    '/etc/systemd/system/web.service.d/image.conf': `[Service]
ExecStartPre=/bin/sh -c '! grep -q broken ${booted}'
`,
  };
}

/** Afterward, the guest runs this version, its `/usr` is read-only, and it has no Perl. */
export async function imitate(system: ImageSystem, guest: Guest, version: string): Promise<void> {
  for (const [path, text] of Object.entries(filesOf(system))) {
    await guest.run(`mkdir -p ${dirname(path)}`);
    await guest.write(path, text, path.includes('/bin/') ? '755' : '644');
  }
  const links = Object.entries(system.enabled).map(
    ([unit, target]) => `ln -s ../${unit} ${units}/${target}.target.wants/`,
  );
  await guest.run(`echo ${version} | tee ${offered} ${booted}
    mv /usr/bin/perl /usr/bin/perl5; sed -i 1s/perl/perl5/ ${webProgram}
    rm /etc/os-release
    ${links.join('\n')}
    systemctl daemon-reload; systemctl enable --now boot-image
    systemctl start runtime ${Object.keys(system.enabled).join(' ')}`);
}

/** Runs `install.sh` from the archive, with the executable of the package under test. */
export async function installArchive(guests: readonly Guest[]): Promise<string[]> {
  const work = temporaryDirectory();
  write(work, { placeholder: '', 'placeholder.licenses': '' });
  const options = `--executable ${quoted(join(work, 'placeholder'))} --output ${quoted(work)}`;
  const archive = await shell(root, `node packaging/archive.js ${options}`);
  const server = createServer((_, response) => createReadStream(archive).pipe(response));
  await once(server.listen(8000, outside), 'listening');
  const script = `cd /srv; busybox wget -q -O - http://${outside}:8000/ | tar -xz; cd lockstep-*/
    dpkg-deb --fsys-tarfile ${packageUnderTest} | tar -xO ./usr/bin/lockstep >lockstep
    ./install.sh`;
  return Promise.all(guests.map((guest) => guest.run(script)));
}

/** @param image a version, optionally followed by `broken`, `no-runtime` or `unbootable`. */
export async function offerImage(guests: readonly Guest[], image: string): Promise<void> {
  await Promise.all(guests.map((guest) => guest.run(`echo ${image} >${offered}`)));
}

/** A guest that is rebooting has an empty version. */
export function bootedVersions(guests: readonly Guest[]): Promise<string[]> {
  const command = `cut -d' ' -f1 ${booted}`;
  return Promise.all(guests.map((guest) => guest.run(command).catch(() => '')));
}
