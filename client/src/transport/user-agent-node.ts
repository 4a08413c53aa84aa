import { sep } from 'node:path';

const genericFile = /^(?:index|main|server|app|cli|start|worker)\.[cm]?[jt]s$/;
const genericFolder = /^(?:dist|build|out|lib|src|bin)$/;

/** Returns the `User-Agent` header by which `lockstep clients` names this process [W-109]. */
export function userAgentOf(
  host: string,
  { argv, execArgv, pid }: Pick<NodeJS.Process, 'argv' | 'execArgv' | 'pid'>,
): string {
  // Without a script, `argv[1]` is the first argument, which may be a secret.
  const hasScript = !execArgv.some((flag) =>
    /^(?:-[ep]+$|--(?:eval|print|interactive)\b|-i$)/.test(flag),
  );
  const path = (hasScript && argv[1]?.includes(sep) ? argv[1] : 'node').split(sep);
  const file = path.pop() ?? '';
  const folder = genericFile.test(file) && path.findLast((name) => !genericFolder.test(name));
  const fields = [folder ? `${folder}/${file}` : file, host].map((text) =>
    encodeURI(text.slice(0, 100).toWellFormed()).replace(/[;()]/g, '_'),
  );
  return `lockstep (program=${fields[0]}; host=${fields[1]}; pid=${pid})`;
}
