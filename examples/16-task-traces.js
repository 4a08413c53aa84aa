// Create an OpenTelemetry span for every lock, leader and job task. Spans that the task creates,
// such as those for database queries, become its children.
import { tracingChannel } from 'node:diagnostics_channel';
import { context, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { Client } from 'lockstep/client';
import { PeriodicJob } from 'lockstep/election';
import { Mutex } from 'lockstep/locks';

// In a real service, pass this context manager and your own exporter to the OpenTelemetry SDK.
const contextManager = new AsyncLocalStorageContextManager();
context.setGlobalContextManager(contextManager);
const exporter = new InMemorySpanExporter();
const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
const tracer = provider.getTracer('lockstep');

const running = new WeakMap();
tracingChannel('lockstep.task').subscribe({
  start(task) {
    const { kind, name, run, attempt } = task;
    const span = tracer.startSpan(kind, { attributes: { name, run, attempt } });
    const scope = contextManager.attach(trace.setSpan(context.active(), span));
    running.set(task, { span, scope });
  },
  // Restores the caller's context. The task keeps the span.
  end: (task) => running.get(task).scope.dispose(),
  asyncEnd(task) {
    const { span } = running.get(task);
    if (task.error !== undefined) span.recordException(task.error);
    if (task.outcome !== 'succeeded') span.setStatus({ code: SpanStatusCode.ERROR });
    span.setAttribute('outcome', task.outcome).end();
  },
});

const client = Client.fromEnv();
const job = new PeriodicJob(client, 'invoices', {
  everyMs: 1_000,
  retries: 1,
  retryDelayMs: 0,
  task: async ({ attempt }) => {
    if (attempt === 1) throw new Error('the database is down');
    await new Mutex(client, 'ledger').run(() => tracer.startSpan('query').end());
    await job.stop();
  },
});
await job.run({ onError: (error, details) => console.log(error.message, details) });
await client.close();

const spans = exporter.getFinishedSpans();
for (const { name, attributes, parentSpanContext } of spans) {
  const parent = spans.find((span) => span.spanContext().spanId === parentSpanContext?.spanId);
  console.log(parent ? `${parent.name} > ${name}` : name, attributes);
}
await provider.shutdown();
