/**
 * Process supervisors and container engines, whose units stay active while what they run crashes.
 */

/** The names of their units, as systemd patterns. */
export const supervisorUnits: readonly string[] = [
  'pm2-*.service',
  'supervisor.service',
  'supervisord.service',
  'docker.service',
  'podman-restart.service',
];

const supervisorCheck =
  /^unit:(pm2-.+|(supervisord?|containerd|docker|podman|podman-restart)(\.service|\.socket)?)$/;

/** Returns whether any of these health checks tests more than a supervisor. */
export function checksApplication(checks: readonly string[] = []): boolean {
  return checks.some((check) => !supervisorCheck.test(check));
}
