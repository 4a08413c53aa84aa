import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { memberUnit } from '../../../cli/src/setup/systemd-host.ts';
import { read, root } from '../../lint/sources.ts';
import { lockstepScript } from '../../support/processes/built-command.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { SetupHost } from '../support/setup-host.ts';
import { Running } from './shell.ts';

/**
 * The only real programs on the path of a machine, so that a page cannot change the host of the
 * test.
 */
const programs = [
  'sh',
  'cat',
  'cp',
  'echo',
  'mkdir',
  'install',
  'openssl',
  'rm',
  'tar',
  'head',
  'base64',
];

/** Scripts in the place of programs that need root or other hosts. */
const standIns = {
  lockstep: lockstepScript(),
  apt: `case "install ./lockstep_${JSON.parse(read('package.json')).version}_amd64.deb" in $*) ;; *) exit 1 ;; esac
    cp '${root}/packaging/linux/member.yaml' "$HOME/etc/lockstep"`,
  logger: 'cat >> "$HOME/syslog"',
  chown: 'shift; cat "$@" > /dev/null',
  scp: `for target; do :; done
    host=\${target#root@}
    while [ $# -gt 1 ]; do cp "$1" "$HOME/../\${host%%:*}\${target#*:}"; shift; done`,
  ssh: `host=\${1#root@}; shift
    exec $(echo "$*" | /usr/bin/sed "s|$HOME|$HOME/../$host|")`,
  systemctl: 'echo "$*" >> "$HOME/systemctl"',
};

/**
 * A host of a page: a folder in the place of its root directory, and an address of the loopback
 * network.
 */
export class Machine {
  readonly folder: string;
  readonly #t: TestContext;
  readonly #firstPort: number;
  /** Runs the service, and the commands that set it up: they would write to the real /etc. */
  readonly host: SetupHost;
  readonly address: string;

  /** @param address the address in the page. */
  constructor(t: TestContext, network: string, address: string, firstPort: number) {
    this.#t = t;
    this.#firstPort = firstPort;
    this.folder = join(network, this.translate(address));
    this.host = new SetupHost(t, address, this.folder);
    this.address = address;
    for (const folder of ['bin', 'etc/cron.d', 'var/lib', 'usr/share/lockstep']) {
      mkdirSync(join(this.folder, folder), { recursive: true });
    }
    const alerts = join(this.folder, 'usr/share/lockstep/alerts.yaml');
    copyFileSync(join(root, 'packaging/monitoring/alerts.yaml'), alerts);
    for (const name of programs) symlinkSync(`/usr/bin/${name}`, join(this.folder, 'bin', name));
    for (const [name, script] of Object.entries(standIns)) {
      writeFileSync(join(this.folder, 'bin', name), `#!/bin/sh -e\n${script}\n`, { mode: 0o755 });
    }
    for (const name of ['variables', 'systemctl']) writeFileSync(join(this.folder, name), '');
  }

  /** Returns the text with the addresses, ports and paths of this machine. */
  translate(text: string): string {
    return text
      .replaceAll('10.0.0.', '127.0.0.')
      .replaceAll(/:(2379|2380)\b/g, (_, port) => `:${this.#firstPort + Number(port) - 2379}`)
      .replaceAll('/usr/bin/lockstep', 'lockstep')
      .replaceAll(/(?<=[ [=])\/(etc|srv|var|usr)\//g, `${this.folder}/$1/`);
  }

  /** Starts commands in a shell without variables. */
  start(code: string): Running {
    const variables = {
      PATH: join(this.folder, 'bin'),
      HOME: this.folder,
      LOCKSTEP_WAL_SEGMENT_BYTES: '1048576',
    };
    const running = new Running(
      harmless(code, { stubbed: Object.keys(standIns) }),
      this.folder,
      variables,
    );
    this.#t.after(() => running.stop('SIGKILL'));
    return running;
  }

  /**
   * Types commands of the page into a shell that keeps its exported variables, and returns their
   * output.
   */
  async type(code: string): Promise<string> {
    const running = this.start(`. ./variables\n${this.translate(code)}\nexport -p > variables`);
    if ((await running.exit) !== '0') throw new Error(running.describe());
    await this.#actAsSystemd();
    return running.output();
  }

  async #actAsSystemd(): Promise<void> {
    const file = join(this.folder, 'systemctl');
    const order = readFileSync(file, 'utf8').trim();
    writeFileSync(file, '');
    if (/^(enable --now|start) lockstep$/.test(order)) {
      await this.host.run('systemctl', 'enable', '--now', memberUnit);
      await this.host.services.get(memberUnit)?.serving;
    } else if (order === 'stop lockstep') await this.host.stop(memberUnit);
    else if (order !== '') throw new Error(`no stand-in for systemctl ${order}`);
  }
}
