import type { Chance } from '../storm-scene.ts';
import type { Server } from '../updates/server.ts';
import type { Site } from '../updates/site.ts';
import type { Caller, Command } from './callers.ts';

/** One deploy to every host of a group, such as a CI job that connects to them over SSH. */
export class Pipeline {
  readonly callers = new Map<Server, Caller>();
  readonly #site: Site;

  private constructor(site: Site) {
    this.#site = site;
  }

  /** Reaches the hosts in a random order, up to `gapMs` apart. Skips those that are rebooting. */
  static async start(
    site: Site,
    servers: readonly Server[],
    commandFor: (server: Server) => Command,
    { chance, gapMs }: { readonly chance: Chance; readonly gapMs: number },
  ): Promise<Pipeline> {
    const pipeline = new Pipeline(site);
    for (const left = [...servers]; left.length > 0;) {
      const [server] = left.splice(chance.below(left.length), 1);
      if (server.machine.isUp) pipeline.#startOn(server, commandFor(server));
      if (gapMs > 0 && left.length > 0) await site.fleet.pass(chance.below(gapMs));
    }
    return pipeline;
  }

  /** The hosts on which the command has started. */
  get reached(): Server[] {
    return [...this.callers].flatMap(([server, { stage }]) => (stage === 'waiting' ? [] : server));
  }

  get hasExited(): boolean {
    return [...this.callers.values()].some(({ stage }) => stage === 'exited');
  }

  get isOver(): boolean {
    return [...this.callers.values()].every(({ isOver }) => isOver);
  }

  cancel(): void {
    for (const caller of this.callers.values()) caller.isAbandoned = true;
  }

  #startOn(server: Server, command: Command): void {
    const site = this.#site;
    const does = (): void => {
      if (caller.isAbandoned) site.violate(`${server.id} starts a canceled command`);
      if (!server.isDrained) site.violate(`${server.id} runs a command without a drain`);
      for (const other of site.servers)
        if (other !== server && other.group === server.group && !other.serves)
          site.violate(`${server.id} runs a command while ${other.id} is down`);
      command.does?.();
    };
    const caller = server.machine.runs.start({ ...command, does });
    this.callers.set(server, caller);
  }
}
