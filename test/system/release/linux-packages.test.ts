/** The Debian package and the archive: their content, systemd units and command. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePortRun } from '../../support/network/ports.ts';
import { run, write } from '../../support/processes/installed-package.ts';
import { atExit, http, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { assertCliComplete } from '../support/packaged-cli.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

const analyze = '/usr/bin/systemd-analyze';
const noAnalyze = existsSync(analyze) ? false : `there is no ${analyze}; install systemd`;
const noDebian = existsSync('/usr/bin/dpkg-deb') ? false : 'there is no dpkg-deb; install dpkg';
const noChroot = process.getuid?.() === 0 ? false : 'changing the root directory requires root';

const work = temporaryDirectory();
const executable = join(work, 'lockstep');

async function build(script: string, ...flags: readonly string[]): Promise<string> {
  const { stdout } = await run(process.execPath, [join(root, 'packaging', script), ...flags]);
  return stdout.trim();
}

describe('packages for Linux', { skip: noDebian }, () => {
  const tree = join(work, 'tree');
  const units = join(tree, 'usr/lib/systemd/system');
  let deb = '';

  before(async () => {
    await build('executable.js', '--output', executable);
    deb = await build('deb.js', '--executable', executable, '--output', work);
    await run('dpkg-deb', ['--extract', deb, tree]);
  });

  test('the Debian package has the version of the project and protects the settings', async () => {
    const { stdout } = await run('dpkg-deb', ['--field', deb, 'Package', 'Version']);
    assert.equal(stdout, `Package: lockstep\nVersion: ${version}\n`);
    const { stdout: settings } = await run('dpkg-deb', ['--info', deb, 'conffiles']);
    const names = readdirSync(join(tree, 'etc/lockstep')).sort();
    assert.deepEqual(names, ['member.yaml', 'reboot-agent.env']);
    assert.equal(settings, names.map((name) => `/etc/lockstep/${name}\n`).join(''));
    assert.equal(statSync(join(tree, 'etc/lockstep/reboot-agent.env')).mode & 0o777, 0o600);
    const documents = join(tree, 'usr/share/doc/lockstep');
    for (const name of ['copyright', 'README.md', 'docs/getting-started.md']) {
      assert.ok(existsSync(join(documents, name)), name);
    }
    assert.match(
      readFileSync(join(documents, 'licenses'), 'utf8'),
      /^Node\.js\n.*^lit-html \d.*^ws \d/ms,
    );
  });

  test('the settings files are those of 1.0 and 1.1', () => {
    // Each host edits them. If a package has another version of an edited file, dpkg asks which one
    // to keep, and an upgrade without a terminal fails, such as that of a drain command.
    const released = {
      'member.yaml': '49687dbc64a363e595164c0e85d914984849a796a3f9dc09fca6cd6ded0de90d',
      'reboot-agent.env': 'eb9acc42a093869443b25c184c0e4e0b095a1897e169d8e478e2b57f70030751',
    };
    for (const [name, hash] of Object.entries(released)) {
      const text = readFileSync(join(tree, 'etc/lockstep', name));
      assert.equal(createHash('sha256').update(text).digest('hex'), hash, name);
    }
  });

  test('the Debian package contains the drain commands for Kubernetes, and the files for monitoring', () => {
    const folder = join(tree, 'usr/share/lockstep');
    const [alerts, dashboard, ...commands] = readdirSync(folder).sort();
    assert.deepEqual([alerts, dashboard], ['alerts.yaml', 'dashboard.json']);
    assert.deepEqual(commands, [
      'kubernetes-check.sh',
      'kubernetes-drain.sh',
      'kubernetes-undrain.sh',
    ]);
    for (const name of commands) assert.equal(statSync(join(folder, name)).mode & 0o777, 0o755);
  });

  test('the Debian package says what is left to do after an installation, a removal and a purge', async () => {
    const folder = join(work, 'scripts');
    // Stands for a host with systemd whose enabled units are in the variable ENABLED.
    const fakes = {
      systemctl: `#!/bin/sh
[ "$1" != is-enabled ] && exit
shift 2
for unit; do case " $ENABLED " in *" $unit "*) exit 0 ;; esac; done
exit 1
`,
      getent: '#!/bin/sh\n',
    };
    write(join(folder, 'bin'), fakes);
    for (const name of Object.keys(fakes)) chmodSync(join(folder, 'bin', name), 0o755);
    const host = join(folder, 'host');
    for (const path of ['run/systemd/system', 'var/lib/lockstep-reboot-agent']) {
      mkdirSync(join(host, path), { recursive: true });
    }
    await run('dpkg-deb', ['--control', deb, join(folder, 'control')]);
    const says = async (script: string, words: readonly string[], enabled = '') => {
      const path = `${join(folder, 'bin')}:${process.env.PATH}`;
      const env = { PATH: path, DPKG_ROOT: host, ENABLED: enabled };
      return (await run(join(folder, 'control', script), words, { env })).stdout;
    };
    const agent = 'lockstep-reboot-agent.service';

    assert.match(await says('postinst', ['configure', '']), /on one host: lockstep member init\n/);
    assert.equal(await says('postinst', ['configure', version], agent), '');
    assert.equal(await says('prerm', ['upgrade', version], agent), '');
    assert.match(await says('prerm', ['remove'], agent), /lockstep reboot decommission \S+\n/);
    assert.equal(await says('prerm', ['remove']), '');
    assert.equal(await says('postrm', ['remove']), '');
    assert.match(
      await says('postrm', ['purge']),
      /lockstep-reboot-agent was kept, because it may be the only copy\.\n$/,
    );
    // The removal has disabled the agent.
    assert.match(await says('postinst', ['configure', version]), /reboot init --notify URL\n$/);
  });

  test('the Debian package ends trial boots at a removal, but not at an upgrade', async () => {
    const folder = temporaryDirectory();
    write(folder, { 'zz-lockstep.cfg': '' });
    const { stdout: prerm } = await run('dpkg-deb', ['--info', deb, 'prerm']);
    const fakes = 'systemctl() { [ "$1" = disable ]; }; lockstep() { echo "$@"; }';
    const script = `${fakes}\n${prerm.replace('/etc/default/grub.d', folder)}`;
    const calls = async (...words: string[]) =>
      (await run('sh', ['-c', script, 'prerm', ...words])).stdout;
    assert.equal(await calls('remove'), 'reboot end-trial-boots\n');
    assert.equal(await calls('upgrade', '1.8.0'), '');
  });

  test('systemd accepts the units', { skip: noAnalyze }, async () => {
    const names = readdirSync(units).sort();
    assert.deepEqual(names, [
      'lockstep-backup.service',
      'lockstep-backup.timer',
      'lockstep-exporter.service',
      'lockstep-nginx.service',
      'lockstep-reboot-agent.service',
      'lockstep.service',
    ]);
    const checked = join(work, 'units');
    for (const name of names) {
      // systemd-analyze requires that the command exists.
      const text = readFileSync(join(units, name), 'utf8').replace('/usr/bin/lockstep', executable);
      write(checked, { [name]: text });
    }
    const files = names.map((name) => join(checked, name));
    const { stderr } = await run(analyze, ['verify', '--man=no', ...files]);
    assert.equal(stderr, '');
  });

  test('the journal names all services "lockstep"', () => {
    for (const name of readdirSync(units).filter((one) => one.endsWith('.service'))) {
      const text = readFileSync(join(units, name), 'utf8');
      const [, program = ''] = /^ExecStart=(\S+)/m.exec(text) ?? [];
      const [, identifier = basename(program)] = /^SyslogIdentifier=(.+)$/m.exec(text) ?? [];
      assert.equal(identifier, 'lockstep', name);
    }
  });

  test('the agent can start after the boot checks of systemd', { skip: noAnalyze }, async () => {
    const name = 'lockstep-reboot-agent.service';
    const folder = join(work, 'boot');
    const wants = {
      'multi-user.target.wants': join(units, name),
      'boot-complete.target.requires':
        '/usr/lib/systemd/system/systemd-boot-check-no-failures.service',
    };
    for (const [directory, unit] of Object.entries(wants)) {
      mkdirSync(join(folder, directory), { recursive: true });
      symlinkSync(unit, join(folder, directory, basename(unit)));
    }
    const paths = `SYSTEMD_UNIT_PATH=${folder}:${units}:/usr/lib/systemd/system`;
    const words = [paths, analyze, 'verify', '--man=no', 'multi-user.target'];
    // Other units of this machine may have faults, with which the command fails.
    const { stderr } = await run('env', words).catch((error: { stderr: string }) => error);
    assert.doesNotMatch(stderr, /ordering cycle/);
  });

  test('the packaged command runs a member with the packaged settings', async () => {
    const command = join(tree, 'usr/bin/lockstep');
    const port = await freePortRun(2);
    const endpoint = `127.0.0.1:${port}`;
    const own = ['--listen', endpoint, '--data-dir', join(work, 'data')];
    const member = start(command, [
      ...['serve', '--config', join(tree, 'etc/lockstep/member.yaml')],
      ...own,
    ]);
    await until('the member serves', async () => (await http(endpoint, '/health')).status === 200);
    await run(command, ['put', 'color', 'blue', '--endpoints', endpoint]);
    const { stdout } = await run(command, ['get', 'color', '--endpoints', endpoint]);
    assert.equal(stdout, 'color\nblue\n');
    member.kill('SIGTERM');
    assert.deepEqual(await once(member, 'exit'), [0, null]);
  });

  test('the packaged command serves the console, and checks schemas and passwords', () =>
    assertCliComplete(join(tree, 'usr/bin/lockstep')));

  test('the archive installs the CLI for a user, and can do so again', async () => {
    // A small program instead of the real executable saves time.
    const program = join(work, 'program');
    write(work, { program: `#!/bin/sh\necho ${version}\n`, 'program.licenses': '' });
    const archive = await build('archive.js', '--executable', program, '--output', work);
    const name = `lockstep-${version}-linux-${process.arch}`;
    assert.equal(archive, join(work, `${name}.tar.gz`));
    await run('tar', ['-C', work, '-xzf', archive]);
    assert.deepEqual(readdirSync(join(work, name)).sort(), [
      'LICENSE',
      'bin',
      'install.sh',
      'kubernetes-check.sh',
      'kubernetes-drain.sh',
      'kubernetes-undrain.sh',
      'licenses',
      'lockstep',
      'lockstep-backup.service',
      'lockstep-backup.timer',
      'lockstep-exporter.service',
      'lockstep-nginx.service',
      'lockstep-reboot-agent.service',
      'lockstep.service',
      'manual',
      'member.yaml',
      'reboot-agent.env',
    ]);
    const command = join(work, 'prefix/bin/lockstep');
    for (const _ of ['first', 'second']) {
      const { stdout } = await run(join(work, name, 'install.sh'), ['--prefix', 'prefix'], {
        cwd: work,
      });
      assert.match(stdout, /^installed .*\n\nStart a member: .*\/prefix\/bin\/lockstep serve\n$/s);
      assert.equal((await run(command, ['--version'])).stdout, `${version}\n`);
      assert.ok(existsSync(join(work, 'prefix/share/doc/lockstep/docs/getting-started.md')));
    }
  });

  test('the archive runs on a system without libatomic', { skip: noChroot }, async () => {
    const system = temporaryDirectory();
    const archive = await build('archive.js', '--executable', executable, '--output', system);
    const unpacked = join(system, 'unpacked');
    mkdirSync(unpacked);
    await run('tar', ['-C', unpacked, '--strip-components=1', '-xzf', archive]);
    await run(join(unpacked, 'install.sh'), ['--prefix', join(system, 'opt')]);
    const { stdout: libraries } = await run('ldd', [executable]);
    for (const path of libraries.match(/\/\S+/g) ?? [])
      if (!path.includes('libatomic')) cpSync(path, join(system, path), { dereference: true });
    cpSync(executable, join(system, 'plain'));
    // The loader learns from /proc where the executable is.
    mkdirSync(join(system, 'proc'));
    const inSystem = ['--pid', '--fork', `--root=${system}`, '--mount-proc'];
    const versionOf = async (command: string) =>
      (await run('unshare', [...inSystem, command, '--version'])).stdout;
    await assert.rejects(versionOf('/plain'), /libatomic\.so\.1: cannot open/);
    for (const command of ['/unpacked/lockstep', '/opt/bin/lockstep'])
      assert.equal(await versionOf(command), `${version}\n`);
    assert.match(
      readFileSync(join(system, 'opt/share/doc/lockstep/licenses'), 'utf8'),
      /^libatomic\n.*^GCC RUNTIME LIBRARY EXCEPTION.*GNU GENERAL PUBLIC LICENSE/ms,
    );
    await assertCliComplete(join(system, 'opt/bin/lockstep'));
  });

  test('the files for the images contain all that the Dockerfiles copy', async () => {
    write(work, { small: '', 'small.licenses': '' });
    const archive = await build('image.js', '--executable', join(work, 'small'), '--output', work);
    const folder = temporaryDirectory();
    await run('tar', ['-C', folder, '-xzf', archive]);
    for (const name of ['Dockerfile', 'reboot-agent.dockerfile']) {
      const copies = readFileSync(join(folder, name), 'utf8').matchAll(
        /^COPY (?:--\S+ )?(.*) \S+$/gm,
      );
      const sources = [...copies].map(([, paths = '']) => paths.replaceAll('/src/', ''));
      assert.notDeepEqual(sources, []);
      await run('sh', ['-c', `ls ${sources.join(' ')}`], { cwd: folder });
    }
  });

  test('the Debian package depends on libatomic if its Node needs it', async () => {
    for (const [library, expected] of [
      ['libatomic.so.1', true],
      ['libm.so.6', false],
    ] as const) {
      // Stands for the output of ldd with a Node of version 25 or later, and with an earlier one.
      const folder = temporaryDirectory();
      write(folder, {
        ldd: `#!/bin/sh\necho '${library} => /lib'\n`,
        node: '',
        'node.licenses': '',
      });
      chmodSync(join(folder, 'ldd'), 0o755);
      const words = [
        join(root, 'packaging/deb.js'),
        '--executable',
        join(folder, 'node'),
        '--output',
        folder,
      ];
      const env = { PATH: `${folder}:${process.env.PATH}` };
      const { stdout: file } = await run(process.execPath, words, { env });
      const { stdout } = await run('dpkg-deb', ['--field', file.trim(), 'Depends']);
      assert.equal(stdout.includes('libatomic1'), expected, stdout);
    }
  });
});

function start(command: string, args: readonly string[]): ChildProcess {
  const child = spawn(command, args, { stdio: 'ignore' });
  atExit(() => child.kill('SIGKILL'));
  return child;
}
