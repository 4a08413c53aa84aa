/**
 * Podman with its own storage and namespaces, so that containers, bridges and firewall rules end
 * with the test.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { run, write } from '../../../support/processes/installed-package.ts';
import { diskDirectory, Program } from '../../../support/processes/processes.ts';

export const noPodman: string | false =
  (process.getuid?.() !== 0 || spawnSync('podman', ['--version']).status !== 0) &&
  'needs root, podman, runc, netavark, aardvark-dns and iptables';

/** Where `RUN` instructions find the npm cache. */
export const npmCacheMount = '/npm-cache';

/** PID 1 of the namespaces. It exits when the test closes its standard input, or dies. */
const init = `
  ip link set lo up
  mount --bind resolv.conf /etc/resolv.conf
  for path in /run /dev/shm; do mount -t tmpfs tmpfs $path; done
  echo ready
  cat; exit`;

function configuration(directory: string, npmCache: string): Record<string, string> {
  return {
    'resolv.conf': 'nameserver 127.0.0.1\n',
    'storage.conf': `[storage]
      driver = "overlay"
      graphroot = "${directory}/storage"
      runroot = "/run/storage"`,
    // runc, because crun doesn't support hosts with both cgroup versions.
    'containers.conf': `[containers]
      default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
      log_driver = "k8s-file"
      http_proxy = false
      cgroups = "no-conmon"
      [engine]
      runtime = "runc"
      cgroup_manager = "cgroupfs"
      events_logger = "file"
      pull_policy = "never"
      [network]
      network_backend = "netavark"
      network_config_dir = "${directory}/networks"`,
    // Adds the options that have no setting. Containers stay below the test's cgroup.
    'bin/podman': `#!/bin/sh
      PATH=\${PATH#*:} command=$1; shift
      case $command in
        build) set -- --pull=never --layers=false --format=docker --isolation=chroot --volume '${npmCache}:${npmCacheMount}' "$@" ;;
        run) set -- --cgroup-parent=. "$@" ;;
      esac
      exec podman "$command" "$@"`,
  };
}

export class Podman {
  readonly #directory: string;
  readonly #unshare: ChildProcess;

  static async start(npmCache: string): Promise<Podman> {
    const cwd = diskDirectory();
    write(cwd, configuration(cwd, npmCache));
    chmodSync(join(cwd, 'bin/podman'), 0o755);
    const flags = ['--net', '--pid', '--mount-proc', '--kill-child'];
    const unshare = spawn('unshare', [...flags, 'sh', '-ec', init], {
      cwd,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    await Promise.race([once(unshare.stdout, 'data'), once(unshare, 'exit')]);
    if (unshare.exitCode !== null) throw new Error('cannot create the namespaces for Podman');
    return new Podman(cwd, unshare);
  }

  private constructor(directory: string, unshare: ChildProcess) {
    this.#directory = directory;
    this.#unshare = unshare;
  }

  /** Runs a shell script on the containers' host, and returns its standard output. */
  async shell(script: string, cwd: string = this.#directory): Promise<string> {
    const { stdout } = await run('nsenter', this.#enter(script, cwd), {
      env: { PATH: process.env.PATH },
    });
    return stdout.trim();
  }

  /** Starts a shell script that runs until {@link stop} at the latest. */
  background(script: string): Program {
    return new Program(this.#enter(script, this.#directory), { executable: 'nsenter' });
  }

  async stop(): Promise<void> {
    try {
      // Only the containers' cgroups would outlive the namespaces.
      await this.shell('podman rm --all --force --time 0');
    } finally {
      this.#unshare.stdin?.end();
      await once(this.#unshare, 'exit');
    }
  }

  #enter(script: string, cwd: string): string[] {
    const namespaces = `/proc/${this.#unshare.pid}/ns`;
    return [
      `--net=${namespaces}/net`,
      `--mount=${namespaces}/mnt`,
      `--pid=${namespaces}/pid_for_children`,
      'env',
      `--chdir=${cwd}`,
      `PATH=${this.#directory}/bin:${process.env.PATH}`,
      `TMPDIR=${this.#directory}`,
      `CONTAINERS_CONF=${this.#directory}/containers.conf`,
      `CONTAINERS_STORAGE_CONF=${this.#directory}/storage.conf`,
      ...['bash', '--norc', '-o', 'pipefail', '-ec', script],
    ];
  }
}
