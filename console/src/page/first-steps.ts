import { html, type TemplateResult } from 'lit-html';
import { fragmentOf, viewAddress } from './address.ts';

interface FirstStep {
  readonly use: string;
  readonly gives: string;
  /** What the page will show. */
  readonly shows: string;
  /** The first step of the manual for this use. */
  readonly command: string;
  /** Where to run the command. */
  readonly where: string;
}

const firstSteps = {
  fleet: {
    use: 'Reboot a fleet',
    gives: 'Hosts reboot for their updates in turn, while the others serve.',
    shows: 'This page shows each host, and why it waits.',
    command: 'lockstep reboot init',
    where: 'On the first host. It prints the join line for all hosts.',
  },
  locks: {
    use: 'Take a lock',
    gives: 'Only one process at a time holds a lock, or leads.',
    shows: 'This page shows who does, and who waits.',
    command: 'lockstep lock nightly -- sleep 60',
    where: 'In two shells, to see one of them wait.',
  },
  jobs: {
    use: 'Run a job once',
    gives: 'A job runs on one of your hosts, from cron or in a Node service.',
    shows: 'This page shows its runs and failures.',
    command: 'lockstep lock nightly --once-within 10m -- echo "making the backup"',
    where: 'Twice: the second call skips the command.',
  },
  keys: {
    use: 'Change settings',
    gives: 'Running programs see each change of a key at once.',
    shows: 'This page shows who changed what, and can undo it.',
    command: 'lockstep put config/color blue',
    where: 'Or create a key here, or import a JSON, YAML or .env file.',
  },
} as const satisfies Record<string, FirstStep>;

type Use = keyof typeof firstSteps;

/** The content of a page that has nothing to list yet. */
export function emptyPage(use: Use, title: string): TemplateResult {
  const { gives, shows, command, where } = firstSteps[use];
  return html`<p><strong>${title}</strong></p><p>${gives} ${shows}</p><pre>${command}</pre><p>${where}</p>`;
}

/** Offers the four uses, while the store has none of them. */
export function usesList(): TemplateResult {
  const uses = Object.keys(firstSteps) as Use[];
  return html`<ul class="uses">${uses.map((use) => {
    const { use: name, gives, command } = firstSteps[use];
    return html`<li><a class="tile" href=${fragmentOf(viewAddress(use))}>
      <strong>${name}</strong><span class="quiet">${gives}</span><code>${command}</code>
    </a></li>`;
  })}</ul>`;
}
