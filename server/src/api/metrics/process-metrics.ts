import type { ProcessReadings } from '../../metrics/metric-types.ts';
import type { Metric } from './prometheus-format.ts';

/** Metrics of the process, mostly under the standard names of Prometheus clients. */
export const processMetrics: readonly Metric<ProcessReadings>[] = [
  {
    name: 'lockstep_event_loop_delay_seconds',
    type: 'histogram',
    help: 'Event loop delay, sampled on every timer tick (ten times per second by default).',
    read: (process) => [{ value: process.eventLoopDelaySeconds }],
  },
  {
    name: 'lockstep_log_lines_lost_total',
    type: 'counter',
    help: 'Log lines dropped because standard output was not writable.',
    read: (process) => process.lostLogLines,
  },
  {
    name: 'process_resident_memory_bytes',
    type: 'gauge',
    help: 'Resident memory size in bytes.',
    read: (process) => process.residentBytes,
  },
  {
    name: 'lockstep_heap_used_bytes',
    type: 'gauge',
    help: "Size of the JavaScript heap's old generation, including garbage, in bytes.",
    read: ({ heap }) => heap.usedBytes,
  },
  {
    name: 'lockstep_heap_live_bytes',
    type: 'gauge',
    help: 'Size of the old generation after the last full garbage collection, in bytes. Absent until the first one.',
    read: ({ heap }) => heap.liveBytes ?? [],
  },
  {
    name: 'lockstep_heap_limit_bytes',
    type: 'gauge',
    help: 'Size of the old generation at which the process runs out of memory, in bytes.',
    read: ({ heap }) => heap.limitBytes,
  },
  {
    name: 'process_cpu_seconds_total',
    type: 'counter',
    help: 'Total user and system CPU time across all threads, in seconds.',
    read: (process) => process.cpuSeconds,
  },
  {
    name: 'process_start_time_seconds',
    type: 'gauge',
    help: 'Process start time, in seconds since the Unix epoch.',
    read: (process) => process.startSeconds,
  },
  {
    name: 'process_open_fds',
    type: 'gauge',
    help: 'Number of open file descriptors, on systems that report it.',
    read: (process) => (process.openFiles === undefined ? [] : process.openFiles),
  },
  {
    name: 'process_max_fds',
    type: 'gauge',
    help: 'Maximum number of open file descriptors, on systems that report it.',
    read: (process) => (process.openFilesMax === undefined ? [] : process.openFilesMax),
  },
  {
    name: 'lockstep_certificate_expiration_timestamp_seconds',
    type: 'gauge',
    help: "Unix time at which the next certificate expires. Covers the certificate and trusted CA certificates of each port, and of a gateway's upstream connection.",
    read: ({ certificates }) =>
      certificates.map(({ port, certificate, expiresSeconds: value }) => ({
        labels: { port, certificate },
        value,
      })),
  },
  {
    name: 'lockstep_certificate_start_timestamp_seconds',
    type: 'gauge',
    help: 'Unix time at which the next certificate to expire became valid.',
    read: ({ certificates }) =>
      certificates.map(({ port, certificate, startsSeconds: value }) => ({
        labels: { port, certificate },
        value,
      })),
  },
  {
    name: 'lockstep_node_info',
    type: 'gauge',
    help: 'Always 1. The label holds the Node.js version.',
    read: ({ runtime }) => [{ labels: { version: runtime }, value: 1 }],
  },
];
