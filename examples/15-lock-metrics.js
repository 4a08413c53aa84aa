// Use OpenTelemetry to measure how long a program waits for locks, permits and leadership, and how
// often those waits fail.
import { tracingChannel } from 'node:diagnostics_channel';
import { metrics } from '@opentelemetry/api';
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import { Client, DeadlineError } from 'lockstep/client';
import { Mutex } from 'lockstep/locks';

// In a real service, use your monitoring system's exporter.
const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
const provider = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter })] });
metrics.setGlobalMeterProvider(provider);

const meter = metrics.getMeter('lockstep');
const waits = meter.createHistogram('lockstep.wait.duration', {
  unit: 's',
  // The default boundaries are meant for milliseconds.
  advice: { explicitBucketBoundaries: [0.005, 0.025, 0.1, 0.5, 1, 5, 10, 30, 60] },
});
const failures = meter.createCounter('lockstep.wait.failures');
tracingChannel('lockstep.wait').asyncEnd.subscribe(({ kind, name, outcome, durationMs }) => {
  // Lock names that contain a customer or order ID would create too many time series.
  waits.record(durationMs / 1_000, { kind, name });
  if (outcome !== 'acquired') failures.add(1, { kind, name, outcome });
});

const client = Client.fromEnv();
const nightly = new Mutex(client, 'nightly');
await nightly.run(async () => {
  const other = new Mutex(client, 'nightly');
  try {
    await other.acquire({ timeoutMs: 600 });
  } catch (error) {
    if (!(error instanceof DeadlineError)) throw error;
  }
});
await client.close();

await provider.forceFlush();
const [{ scopeMetrics }] = exporter.getMetrics();
const [durations, failed] = scopeMetrics[0].metrics;
const [{ value: all }] = durations.dataPoints;
console.log(`${all.count} waits, the longest took at least 0.5 s: ${all.max >= 0.5}`);
for (const { value, attributes } of failed.dataPoints) console.log(value, attributes);
await provider.shutdown();
