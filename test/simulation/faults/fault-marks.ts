import type { History } from '../../support/checkers/history.ts';

/** Trace lines about faults and leaders, which the timeline shows as marks. */
const marks = [
  / (crashed|crashes .*|will crash .*|paused|resumed|stopped|stopped by itself: .*)$/,
  / (started at index .*|has a new, empty disk|got a membership change: .*|has replaced .*)$/,
  / became the leader$/,
  /^(partition: .*|the link from .*|the network is healed|healed|transfer to .*)$/,
  /^((delayed )?messages from .*|the (next sync|disk) of .*|a bit is flipped .*)$/,
];

/** Returns a trace listener that records these lines as faults in the history. */
export function markFaults(history: History): (line: string) => void {
  return (line) => {
    const [, at, what] = /^\s*(\d+(?:\.\d+)?) (.*)$/.exec(line) ?? [];
    if (what === undefined || /^[cw]\d+ /.test(what)) return;
    if (marks.some((mark) => mark.test(what))) history.fault(Number(at), what);
  };
}
