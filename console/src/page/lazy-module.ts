import { redraw } from './rendering.ts';

/** A lazily loaded module. build.js emits one file per `import()`. */
export class LazyModule<Module> {
  readonly #import: () => Promise<Module>;
  #loading: Promise<Module> | undefined;
  #module: Module | undefined;
  #fault: string | undefined;

  constructor(importModule: () => Promise<Module>) {
    this.#import = importModule;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /**
   * Returns the module if it is loaded. If not, starts loading it, and redraws the page when it
   * arrives.
   */
  get now(): Module | undefined {
    if (this.#loading === undefined) this.load().catch(redraw);
    return this.#module;
  }

  /**
   * Loads the module once.
   * @throws Error if the member that served the page doesn't respond, or now runs another version.
   */
  load(): Promise<Module> {
    this.#loading ??= this.#import().then(
      (module) => {
        this.#module = module;
        redraw();
        return module;
      },
      () => {
        this.#fault =
          'Part of the console could not be loaded. Reload the page from a member that is up.';
        throw new Error(this.#fault);
      },
    );
    return this.#loading;
  }
}
