import { subscribe } from 'node:diagnostics_channel';
import { debuglog } from 'node:util';
import { messageOf } from '../base/error-message.ts';
import { processGlobal } from '../base/process-global.ts';

const topics = ['connection', 'session', 'watch', 'lock'];

/**
 * Logs the messages of the diagnostics channels on standard error if `NODE_DEBUG` contains
 * `lockstep`.
 */
export function startDebugLog(): void {
  const log = debuglog('lockstep');
  if (!log.enabled) return;
  processGlobal('debug log', () => {
    for (const topic of topics) {
      subscribe(`lockstep.${topic}`, (message) => log('%s %s', topic, fieldsOf(message)));
    }
    return true;
  });
}

function fieldsOf(message: unknown): string {
  const fields = Object.entries(Object(message)).filter(([, value]) => value !== undefined);
  return fields.map(([name, value]) => `${name}=${textOf(value)}`).join(' ');
}

function textOf(value: unknown): string {
  const text = withoutCredentials(messageOf(value));
  return /[\s"]/.test(text) ? JSON.stringify(text) : text;
}

/** Removes the user information and the query of URLs, which can contain passwords and tokens. */
function withoutCredentials(text: string): string {
  return text.replaceAll(/[^\s/]+@/g, '').replaceAll(/\?[^\s;]+/g, '');
}
