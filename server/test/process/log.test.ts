import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatForTerminal, openLog } from '../../src/start/logger.ts';

type Line = Readonly<Record<string, unknown>>;

function logAt(logLevel: 'info' | 'debug' | 'warn' | 'silent') {
  const lines: Line[] = [];
  const log = openLog({ name: 'a', logLevel }, { write: (line) => lines.push(JSON.parse(line)) });
  return { log, lines };
}

test('an event is one line of JSON with time, level, member, event, fields and a message', () => {
  const { log, lines } = logAt('info');
  log.member({
    name: 'became_leader',
    sentence: 'became the leader for term 3',
    fields: { term: 3 },
  });
  const [line] = lines;
  const { time, ...rest } = line ?? {};
  assert.match(String(time), /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
  assert.deepEqual(rest, {
    level: 'info',
    member: 'a',
    event: 'became_leader',
    term: 3,
    msg: 'became the leader for term 3',
  });
});

test('each event has a level, and events below the configured log level are dropped', () => {
  const say = (level: Parameters<typeof logAt>[0]) => {
    const { log, lines } = logAt(level);
    log.member({ name: 'proposed_again', sentence: '', fields: {} });
    log.member({ name: 'snapshot_saved', sentence: '', fields: {} });
    log.member({ name: 'peer_down', sentence: '', fields: {} });
    log.member({ name: 'hash_mismatch', sentence: '', fields: {} });
    log.process('failed', '');
    return lines.map((line) => `${line.level} ${line.event}`);
  };
  const all = [
    'debug proposed_again',
    'info snapshot_saved',
    'warn peer_down',
    'error hash_mismatch',
    'fatal failed',
  ];
  assert.deepEqual(say('debug'), all);
  assert.deepEqual(say('info'), all.slice(1));
  assert.deepEqual(say('warn'), all.slice(2));
  assert.deepEqual(say('silent'), []);
});

test('an unexpected error is logged with its stack', () => {
  const { log, lines } = logAt('info');
  log.internalError(new TypeError('x is not a function'));
  const [line] = lines;
  assert.deepEqual([line?.level, line?.event], ['error', 'internal_error']);
  const error = JSON.stringify(line?.err);
  assert.match(error, /"TypeError".*"x is not a function"/);
  assert.match(error, /log\.test\.ts/);
});

test('a terminal shows the time and the sentence, with the level of a problem', () => {
  const shown: (string | undefined)[] = [];
  const write = (line: string) =>
    shown.push(formatForTerminal(line)?.replace(/^\d\d:\d\d:\d\d /, 'T '));
  const log = openLog({ name: 'a', logLevel: 'info' }, { write });
  const raised = 'cluster_version_raised';
  log.member({ name: raised, sentence: 'is 5', fields: { before: 1 } });
  log.member({ name: raised, sentence: 'from 4 to 5', fields: { before: 4 } });
  log.member({ name: 'peer_down', sentence: 'b\x1b[2J\nis down', fields: {} });
  log.internalError(new TypeError('x is not a function'));
  assert.match(
    shown.pop() ?? '',
    /^T error: a request .*\n {2}TypeError: x is .*\n.*log\.test\.ts/,
  );
  assert.deepEqual(shown, [undefined, 'T from 4 to 5\n', 'T warning: b\ufffd[2J\n  is down\n']);
});
