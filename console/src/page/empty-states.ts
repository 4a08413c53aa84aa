import { html, type TemplateResult } from 'lit-html';
import { fragmentOf, viewAddress } from './url-fragment.ts';

interface FirstStep {
  readonly use: string;
  readonly gives: string;
  /** What the page will show. */
  readonly shows: string;
  /** The manual's first step for this use case. */
  readonly command: string;
  /** Where to run the command. */
  readonly where: string;
}

const firstSteps = {
  fleet: {
    use: 'Reboot a fleet',
    gives: 'Hosts take turns rebooting for updates while the rest keep serving traffic.',
    shows: 'This page shows each host and what it is waiting for.',
    // Pass --endpoints so that `init` doesn't create a store: anyone who sees the console already
    // has one.
    command: 'lockstep reboot init --endpoints HOST:PORT --notify WEBHOOK_URL',
    where:
      'Run this once as root, with an address at which your hosts can reach this cluster. Add --cacert and --user if the cluster uses TLS and authentication, and use --no-notify if you have no webhook. It prints the join command to run on each host.',
  },
  locks: {
    use: 'Take a lock',
    gives: 'Only one process at a time can hold a lock or be the leader.',
    shows: 'This page shows who holds each lock and who is waiting.',
    command: 'lockstep lock nightly -- sleep 60',
    where: 'Run this in two shells to see one wait for the other.',
  },
  jobs: {
    use: 'Run a job once',
    gives: 'A scheduled job runs on just one of your hosts, from cron or in a Node service.',
    shows: 'This page shows its runs and failures.',
    command: 'lockstep lock nightly --once-within 10m -- echo "making the backup"',
    where: 'Run this twice, and the second run will skip the command.',
  },
  keys: {
    use: 'Change settings',
    gives: 'Running programs see every change to a key immediately.',
    shows: 'This page shows who changed what and lets you undo it.',
    command: 'lockstep put config/color blue',
    where: 'You can also create a key here, or import a JSON, YAML or .env file.',
  },
} as const satisfies Record<string, FirstStep>;

type UseCase = keyof typeof firstSteps;

/** The content of a page that has nothing to list yet. */
export function emptyPage(use: UseCase, title: string): TemplateResult {
  const { gives, shows, command, where } = firstSteps[use];
  return html`<p><strong>${title}</strong></p><p>${gives} ${shows}</p><pre>${command}</pre><p>${where}</p>`;
}

/** Suggests the four use cases while the store has none of them. */
export function useCaseList(): TemplateResult {
  const uses = Object.keys(firstSteps) as UseCase[];
  return html`<ul class="uses">${uses.map((use) => {
    const { use: name, gives, command } = firstSteps[use];
    return html`<li><a class="tile" href=${fragmentOf(viewAddress(use))}>
      <strong>${name}</strong><span class="quiet">${gives}</span><code>${command}</code>
    </a></li>`;
  })}</ul>`;
}
