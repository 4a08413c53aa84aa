import { hostname } from 'node:os';
import { isPermitted } from './deno-permissions-node.ts';

export function hostName(): string {
  return isPermitted({ name: 'sys', kind: 'hostname' }) ? hostname() : 'unknown host';
}
