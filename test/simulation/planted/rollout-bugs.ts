import type { PlantedBug } from './planted-bug.ts';

const policy = 'recipes/reboot-coordinator/src/policy';
const agent = 'recipes/reboot-coordinator/src/agent';

/** Bugs that break specific rules of the simulations that watch a fleet from the outside. */
export const rolloutBugs: readonly PlantedBug[] = [
  {
    name: 'recheck-always-approves',
    edits: [
      {
        file: `${policy}/rules/recheck.ts`,
        find: 'if (reasons.length === 0 && atRisk === undefined)',
        replace: 'if (true)',
      },
    ],
    effect: 'A host reboots whatever has happened during its drain.',
    world: 'application',
    breaks: ['a serving host went while the limit was used up', 'a host went during a backup'],
    seeds: 40,
  },
  {
    name: 'undrain-before-ready',
    edits: [
      { file: `${agent}/steps/undrain.ts`, find: 'if (found.isHealthy) break;', replace: 'break;' },
    ],
    effect: 'A host returns to its load balancer while its service is still starting.',
    world: 'application',
    breaks: ['a host got requests while its service was starting'],
    seeds: 40,
  },
  {
    name: 'incidents-not-reported',
    edits: [
      {
        file: `${policy}/alerts/reconcile-alerts.ts`,
        find: 'if (covered.has(id)) continue;',
        replace: 'continue;',
      },
    ],
    effect: 'No alert reports a broken reboot source.',
    world: 'application',
    breaks: ['a detector was broken'],
    seeds: 40,
    firstSeed: 2,
  },
  {
    name: 'gap-never-ends',
    edits: [
      {
        file: `${policy}/rules/rules.ts`,
        find: 'find: group.gap }',
        replace: "find: () => ({ kind: 'gap', message: 'too soon' }) }",
      },
    ],
    effect: 'A group waits forever for a reason that normally passes, so no alert is raised.',
    world: 'application',
    breaks: ['a group stood still'],
    seeds: 40,
  },
  {
    name: 'resume-lifts-every-block',
    edits: [
      {
        file: 'recipes/reboot-coordinator/src/coordinator/operator-actions.ts',
        find: 'reason, success: [op.delete(key)] }',
        replace:
          'reason, success: [op.delete(key), ...[keys.versionPauses, keys.allFailures, keys.halts].map((prefix) => op.delete({ prefix }))] }',
      },
    ],
    effect: 'The end of a routine pause also lifts every block and halt.',
    world: 'months',
    breaks: ['what has stopped a rollout stays'],
    seeds: 40,
    firstSeed: 9,
  },
  {
    name: 'unconfirmed-limit-applied',
    edits: [
      {
        file: `${policy}/fleet/fleet-group.ts`,
        find: 'if (this.isLimitHeldBack) return { count: 1 };',
        replace: '',
      },
    ],
    effect: 'A limit that nobody has confirmed takes a whole group down.',
    world: 'months',
    breaks: ['of a group of several hosts, one stays up'],
    seeds: 40,
    firstSeed: 8,
  },
  {
    name: 'long-wait-not-reported',
    edits: [
      {
        file: `${policy}/alerts/notices.ts`,
        find: 'if (late.length === 0) return [];',
        replace: 'return [];',
      },
    ],
    effect: 'A host stays unpatched for weeks without an alert.',
    world: 'months',
    breaks: ['a person hears of a host that stays unpatched'],
    seeds: 40,
    firstSeed: 8,
  },
  {
    name: 'balancer-outage-blamed-on-the-update',
    edits: [
      {
        file: `${policy}/steps/slot-transitions.ts`,
        find: "if (blames === 'nothing' && isDiskFull !== true) return undefined;",
        replace: '',
      },
    ],
    effect: 'A load balancer that is unreachable halts the rollout of a good version.',
    world: 'months',
    breaks: ['only a bad version is blamed'],
    seeds: 40,
    firstSeed: 11,
  },
  {
    name: 'rebooting-host-taken-for-gone',
    edits: [
      {
        file: `${policy}/fleet/departed-hosts.ts`,
        find: ' + (policy?.overdueAfterMs ?? policyDefaults.overdueAfterMs)',
        replace: '',
      },
      {
        file: `${policy}/blocks/blame.ts`,
        find: "case 'removed':",
        replace: "case 'removed': return undefined;",
      },
    ],
    effect: 'A canary that is rebooted by hand is removed, so the next host goes down beside it.',
    world: 'updates',
    breaks: ['never more hosts are down than the limit'],
    seeds: 40,
    firstSeed: 12,
  },
  {
    name: 'block-holds-manual-reboots',
    edits: [
      {
        file: `${policy}/rules/host-rules.ts`,
        find: 'const target = requestOf(host.phase)?.target;',
        replace:
          'const target = host.manualReboot ? [...fleet.blockedVersions][0] : requestOf(host.phase)?.target;',
      },
    ],
    effect: 'After a failed trial boot, a host ignores requests for a reboot.',
    world: 'updates',
    breaks: ['a host with trial boots follows an order'],
    seeds: 100,
    firstSeed: 59,
  },
  {
    name: 'block-holds-later-versions',
    edits: [
      {
        file: `${policy}/rules/host-rules.ts`,
        find: 'if (fleet.blockedVersions.has(version))\n    reasons.push(',
        replace: 'for (const version of fleet.blockedVersions)\n    reasons.push(',
      },
    ],
    effect: 'A corrected kernel waits until an operator resumes the bad one.',
    world: 'updates',
    breaks: ['after a corrected update'],
    seeds: 40,
    firstSeed: 26,
  },
  {
    name: 'deploy-restarts-canary-period',
    edits: [
      {
        file: `${policy}/canary/healthy-time.ts`,
        find: 'at - Math.max(0, pausedAt - start)',
        replace: 'at',
      },
    ],
    effect: 'Under daily deploys, no canary period ever ends.',
    world: 'liveness',
    breaks: ['a good update reaches every host in time'],
    seeds: 40,
  },
  {
    name: 'stuck-canary-not-reported',
    edits: [
      {
        file: `${policy}/canary/canary-deadline.ts`,
        find: 'return pausedAt >= at;',
        replace: 'return false;',
      },
    ],
    effect: 'A canary that keeps crashing holds up its rollout without an alert.',
    world: 'incidents',
    breaks: ['a canary that cannot complete its period'],
    seeds: 40,
  },
  {
    name: 'kernel-of-failed-batch-booted',
    edits: [
      {
        file: `${agent}/updates/blocked-updates.ts`,
        find: 'if (namesPackages(what.version))',
        replace: 'if (false)',
      },
    ],
    effect: 'A host boots a kernel that came with a blocked batch of packages.',
    world: 'incidents',
    breaks: ['a host never switches to a blocked kernel'],
    seeds: 40,
    firstSeed: 5,
  },
  {
    name: 'deploy-blamed-on-the-update',
    edits: [
      {
        file: `${agent}/steps/verification-deadline.ts`,
        find: '!isVerifyingUpdate(own, context) && ',
        replace: '',
      },
    ],
    effect: 'A deploy during a slow boot blocks a good kernel.',
    world: 'incidents',
    breaks: ['only evidence blocks an update'],
    seeds: 40,
    firstSeed: 30,
  },
  {
    name: 'open-alert-swallows-outages',
    edits: [
      {
        file: `${policy}/alerts/alert-conditions.ts`,
        find: "one.of === 'group' || one.kind === 'stuck-canary'",
        replace: "one.of !== 'fleet'",
      },
    ],
    effect: "While one host has a problem, another host's outage raises no alert.",
    world: 'incidents',
    breaks: ['an open alert covers every incident'],
    seeds: 40,
    firstSeed: 6,
  },
];
