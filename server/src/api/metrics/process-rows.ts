import type { ProcessReadings } from '../../metrics/readings.ts';
import type { Row } from './exposition.ts';

/** Metrics of the process, mostly under the standard names of Prometheus clients. */
export const processRows: readonly Row<ProcessReadings>[] = [
  {
    name: 'lockstep_event_loop_delay_seconds',
    type: 'histogram',
    help: 'Event loop delay, sampled at each timer: ten times a second by default.',
    read: (process) => [{ value: process.eventLoopDelaySeconds }],
  },
  {
    name: 'lockstep_log_lines_lost_total',
    type: 'counter',
    help: 'Lines of the log that were dropped, because standard output could not be written.',
    read: (process) => process.lostLogLines,
  },
  {
    name: 'process_resident_memory_bytes',
    type: 'gauge',
    help: 'Resident memory.',
    read: (process) => process.residentBytes,
  },
  {
    name: 'process_cpu_seconds_total',
    type: 'counter',
    help: 'User and system time of all threads.',
    read: (process) => process.cpuSeconds,
  },
  {
    name: 'process_start_time_seconds',
    type: 'gauge',
    help: 'Start time of the process, in seconds since 1970.',
    read: (process) => process.startSeconds,
  },
  {
    name: 'process_open_fds',
    type: 'gauge',
    help: 'Open files and sockets, on systems that report them.',
    read: (process) => (process.openFiles === undefined ? [] : process.openFiles),
  },
  {
    name: 'process_max_fds',
    type: 'gauge',
    help: 'Limit for open files and sockets, on systems that report it.',
    read: (process) => (process.openFilesMax === undefined ? [] : process.openFilesMax),
  },
  {
    name: 'lockstep_certificate_expiration_timestamp_seconds',
    type: 'gauge',
    help: 'When the first certificate expires, in seconds since 1970: the own ones and the trusted CA certificates of each port, and of the upstream connection of a gateway.',
    read: ({ certificates }) =>
      certificates.map(({ port, certificate, expiresSeconds: value }) => ({
        labels: { port, certificate },
        value,
      })),
  },
  {
    name: 'lockstep_certificate_start_timestamp_seconds',
    type: 'gauge',
    help: 'When the validity of the certificate that expires first began, in seconds since 1970.',
    read: ({ certificates }) =>
      certificates.map(({ port, certificate, startsSeconds: value }) => ({
        labels: { port, certificate },
        value,
      })),
  },
  {
    name: 'lockstep_node_info',
    type: 'gauge',
    help: 'Always 1; the label is the version of Node.',
    read: ({ runtime }) => [{ labels: { version: runtime }, value: 1 }],
  },
];
