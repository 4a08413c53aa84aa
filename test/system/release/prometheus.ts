import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../support/network/ports.ts';
import { http, temporaryDirectory } from '../../support/processes/processes.ts';
import { respondsOk, Server } from '../../support/processes/server.ts';

/** The reason why tests with Prometheus cannot run, or false. CI installs it. */
export const noPrometheus =
  spawnSync('promtool', ['--version']).status === 0
    ? false
    : "Prometheus is missing; install Debian's package prometheus";

export interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [seconds: number, value: string];
}

/** Runs Prometheus, which scrapes each job's addresses once a second. */
export class Prometheus extends Server {
  static async start(
    jobs: Readonly<Record<string, readonly string[]>>,
    ruleFile: string,
  ): Promise<Prometheus> {
    const directory = temporaryDirectory();
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: [ruleFile],
      scrape_configs: Object.entries(jobs).map(([name, targets]) => ({
        job_name: name,
        static_configs: [{ targets }],
      })),
    };
    const file = join(directory, 'prometheus.yml');
    writeFileSync(file, JSON.stringify(config));
    const [port] = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    const args = [
      `--config.file=${file}`,
      `--storage.tsdb.path=${join(directory, 'data')}`,
      `--web.listen-address=${address}`,
    ];
    const isReady = (): Promise<boolean> => respondsOk(address, '/-/ready');
    const plan = { name: 'Prometheus', address, executable: 'prometheus', args, isReady };
    const prometheus = new Prometheus(plan);
    await prometheus.run();
    return prometheus;
  }

  async query(expression: string): Promise<readonly Series[]> {
    return (await this.#get(`query?query=${encodeURIComponent(expression)}`)).result;
  }

  // biome-ignore lint/suspicious/noExplicitAny: the shape depends on the path.
  async rules(): Promise<any[]> {
    const { groups } = await this.#get('rules');
    return groups.flatMap(({ rules }: { rules: unknown[] }) => rules);
  }

  // biome-ignore lint/suspicious/noExplicitAny: the shape depends on the path.
  async #get(path: string): Promise<any> {
    const { body } = await http(this.address, `/api/v1/${path}`);
    const { status, data, error } = JSON.parse(body);
    if (status !== 'success') throw new Error(`${path}: ${error}`);
    return data;
  }
}
