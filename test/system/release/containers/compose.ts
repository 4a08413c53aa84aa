/** Docker's own Compose, connected to the Docker API of a private Podman. */
import { write } from '../../../support/processes/installed-package.ts';
import { until } from '../../../support/processes/processes.ts';
import { installFromCondaForge } from '../../support/conda-forge.ts';
import type { Podman } from './podman.ts';

export const services = ['lockstep-1', 'lockstep-2', 'lockstep-3'];

const socket = '/run/podman.sock';

export function installCompose(): Promise<string> {
  return installFromCondaForge('docker-compose', '5.5.1', 'docker-compose');
}

/**
 * Returns a function that runs shell scripts in the project's directory, where `docker compose`
 * works.
 */
export async function composeShell(
  podman: Podman,
  project: string,
): Promise<(script: string) => Promise<string>> {
  const overrides = services.map((name) => `  ${name}: { cgroup_parent: ., pull_policy: never }\n`);
  write(project, { 'compose.override.yaml': `services:\n${overrides.join('')}` });
  podman.background(`podman system service --time 0 unix://${socket}`);
  // Without systemd, Podman doesn't schedule health checks.
  podman.background(`while sleep 0.5; do
    podman ps --quiet --filter label=com.docker.compose.oneoff=False --filter health=starting |
      xargs -rn1 podman healthcheck run || true
  done`);
  await until('Podman listens', () => podman.shell(`test -S ${socket}`));
  const docker = `docker() { shift; '${await installCompose()}' --host unix://${socket} "$@"; }`;
  return (script) => podman.shell(`exec </dev/null; ${docker}\n${script}`, project);
}
