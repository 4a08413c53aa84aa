import type { ClientIdentity } from '@lockstep/client/internal/protocol';

export type ProgramName = Pick<ClientIdentity, 'program' | 'host' | 'pid'>;

const lengthMax = 100;

/** Reads a `User-Agent` header [W-109]. The result is untrusted text. */
export function programOf(userAgent: string): ProgramName {
  if (!userAgent.startsWith('lockstep (')) return { program: shortened(userAgent) };
  const fields = new Map<string, string>();
  for (const [, name = '', value = ''] of userAgent.slice(0, 2048).matchAll(/(\w+)=([^;)]*)/g))
    fields.set(name, decoded(value));
  const pid = fields.get('pid') ?? '';
  return {
    program: shortened(fields.get('program')),
    host: shortened(fields.get('host')),
    pid: /^\d{1,10}$/.test(pid) ? Number(pid) : undefined,
  };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Returns a copy, because a slice would keep the whole header in memory. */
function shortened(text = ''): string | undefined {
  return [...text.slice(0, lengthMax)].join('') || undefined;
}
