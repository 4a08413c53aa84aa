// Replaces the source of modules by the patched source. Plain JavaScript, because Node runs this
// file in a separate thread.
import { transform } from 'esbuild';

let planted = new Map();

export function initialize(modules) {
  planted = new Map(modules.map(({ url, source }) => [url, source]));
}

export async function load(url, context, nextLoad) {
  const [place] = url.split('?');
  const source = planted.get(place);
  if (source === undefined) return nextLoad(url, context);
  // Lets the worker verify that the patched module was loaded.
  const mark = `(globalThis.plantedModules ??= []).push(${JSON.stringify(place)});`;
  const { code } = await transform(`${source}\n${mark}`, {
    loader: 'ts',
    format: 'esm',
    target: 'node26',
    sourcefile: place,
  });
  return { format: 'module', source: code, shortCircuit: true };
}
