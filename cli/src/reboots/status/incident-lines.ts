import type { FleetStatus } from '@lockstep/reboot-coordinator/internal/policy';
import { type Incident, problemText } from '@lockstep/reboot-coordinator/internal/policy';

/**
 * Describes an incident's root cause and remedy. The hosts that wait for it are listed elsewhere.
 */
export function incidentLines(
  { version, problems: [first] }: Incident,
  status: FleetStatus,
): string[] {
  const block =
    version && status.versionWaitReasons?.find((one) => one.version === version)?.message;
  if (first.of !== 'host')
    return [block || (first.group ? `${first.group}: ` : '') + problemText(first)];
  const who = `${first.name} (${first.group})`;
  if (!block) return [`${who}: ${problemText(first)}`];
  // A block quotes the failure that caused it.
  const { whyUnhealthy } = status.hosts.find(({ id }) => id === first.host) ?? {};
  const isQuoted =
    block.includes(first.why) || (whyUnhealthy !== undefined && block.includes(whyUnhealthy));
  if (isQuoted && first.remedy === undefined) return [block];
  return [block, `${who}: ${isQuoted ? first.remedy : problemText(first)}`];
}

/** Joins the notes about a host, replacing those that the lines above it already contain. */
export function withoutRepeats(
  notes: readonly (string | undefined)[],
  above: readonly string[],
): string {
  const all = [...new Set(notes.flatMap((note) => note || []))];
  const fresh = all.filter((note) => !above.some((line) => line.includes(note)));
  return [...fresh, ...(fresh.length < all.length ? ['see above'] : [])].join('; ');
}
