/** A point of a line. The value is undefined where the line has a gap. */
export interface ChartPoint {
  readonly timeMs: number;
  readonly value: number | undefined;
}

export interface ChartArea {
  readonly fromMs: number;
  readonly toMs: number;
  readonly valueMax: number;
  readonly width: number;
  readonly height: number;
}

/** Returns the line as the `d` attribute of an SVG path. A longer pause than `gapMs` between two points is a gap. */
export function chartPath(points: readonly ChartPoint[], area: ChartArea, gapMs: number): string {
  const { fromMs, toMs, valueMax, width, height } = area;
  let lastMs = Number.NEGATIVE_INFINITY;
  let path = '';
  for (const { timeMs, value } of points) {
    if (value === undefined) continue;
    const x = ((timeMs - fromMs) / (toMs - fromMs)) * width;
    const y = height * (1 - value / (valueMax || 1));
    // The line to the same place draws a dot for a point between two gaps.
    path += timeMs - lastMs > gapMs ? `M${place(x, y)}h0` : `L${place(x, y)}`;
    lastMs = timeMs;
  }
  return path;
}

function place(x: number, y: number): string {
  return `${x.toFixed(1)} ${y.toFixed(1)}`;
}
