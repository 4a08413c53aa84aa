/** Draws goodput against offered load from the `--json` output of the open-loop benchmarks. */
import { readFileSync, writeFileSync } from 'node:fs';
import { median } from '../statistics.ts';
import type { Series, Sweep } from './bench.ts';

const [input, output, before = 'Latest release', after = 'Lockstep'] = process.argv.slice(2);
if (input === undefined || output === undefined) {
  console.error('usage: npm run bench:chart -- RESULTS.json CHART.svg [BEFORE_LABEL AFTER_LABEL]');
  process.exit(2);
}

const panel = { width: 440, height: 330 };
const plot = { left: 58, right: 420, top: 66, bottom: 280 };
/** An image can't see the theme of its page, so all colors are midtones that suit both. */
const ink = '#768390';
const styles: Readonly<Record<Series['library'], { label: string; color: string; dash: string }>> =
  {
    lockstep: { label: after, color: '#2f81f7', dash: 'none' },
    released: { label: before, color: '#d9651b', dash: '7 4' },
    etcd: { label: 'etcd (Go client)', color: '#249b78', dash: '2 3' },
    'redis-semaphore': { label: 'redis-semaphore', color: '#249b78', dash: '2 3' },
  };

interface Axis {
  readonly ticks: readonly number[];
  at(value: number): number;
}

function axis(values: readonly number[], from: number, to: number): Axis {
  const max = Math.max(10, ...values);
  const unit = 10 ** Math.floor(Math.log10(max / 7));
  const step = unit * ([1, 2, 5].find((factor) => factor * unit * 7 >= max) ?? 10);
  const steps = Math.ceil(max / step);
  return {
    ticks: Array.from({ length: steps + 1 }, (_, at) => at * step),
    at: (value) => Math.round(from + ((to - from) * value) / (steps * step)),
  };
}

function text(x: number, y: number, content: string | number, attributes = ''): string {
  const escaped = String(content).replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<text x="${x}" y="${y}" ${attributes}>${escaped}</text>`;
}

function drawSeries({ library, points }: Series, legendX: number, x: Axis, y: Axis): string[] {
  const { label, color, dash } = styles[library];
  const stroke = `fill="none" stroke="${color}" stroke-width="2.5" stroke-dasharray="${dash}"`;
  const dots = [...new Set(points.map(({ offered }) => offered))].map((rate) => {
    const runs = points.filter(({ offered }) => offered === rate);
    return [x.at(rate), y.at(median(runs.map(({ goodput }) => goodput)))];
  });
  return [
    `<polyline points="${dots.join(' ')}" ${stroke}/>`,
    ...dots.map(([cx, cy]) => `<circle cx="${cx}" cy="${cy}" r="3.5" fill="${color}"/>`),
    `<path d="M${legendX} 42h18" ${stroke}/>`,
    text(legendX + 23, 46, label, `text-anchor="start" fill="${color}"`),
  ];
}

function drawPanel({ title, rates, series }: Sweep, index: number): string[] {
  const { left, right, top, bottom } = plot;
  const goodputs = series.flatMap(({ points }) => points.map(({ goodput }) => goodput));
  const x = axis(rates, left, right);
  const y = axis(goodputs, bottom, top);
  const center = (left + right) / 2;
  return [
    `<g transform="translate(${index * panel.width})">`,
    text(center, 20, title, 'font-weight="bold" font-size="14"'),
    ...y.ticks.flatMap((tick) => [
      `<path d="M${left} ${y.at(tick)}H${right}" stroke="${ink}" opacity="0.3"/>`,
      text(left - 8, y.at(tick) + 4, tick, 'text-anchor="end"'),
    ]),
    ...x.ticks.map((tick) => text(x.at(tick), bottom + 20, tick)),
    text(center, bottom + 42, 'Offered load (requests per second)'),
    text(-(top + bottom) / 2, 16, 'Goodput (tasks per second)', 'transform="rotate(-90)"'),
    ...series.flatMap((one, at) => drawSeries(one, right - 124 * (at + 1), x, y)),
    '</g>',
  ];
}

const { sweeps }: { sweeps: readonly Sweep[] } = JSON.parse(readFileSync(input, 'utf8'));
const lines = [
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${sweeps.length * panel.width} ${panel.height}" font-family="Helvetica, Arial, sans-serif" font-size="13" text-anchor="middle" fill="${ink}">`,
  '<title>Goodput against offered load</title>',
  ...sweeps.flatMap(drawPanel),
  '</svg>',
];
writeFileSync(output, `${lines.join('\n')}\n`);
