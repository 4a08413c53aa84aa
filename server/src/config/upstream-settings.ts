/** The settings that only a gateway has. */
import * as z from 'zod';
import { bytes, hostPortOf, text, yesOrNo } from './setting-kinds.ts';

/** The default port for an endpoint. */
const etcdPort = 2379;

/** http://host:port, https://host:port or host:port; the port is 2379 if it is missing. */
const endpoint = text.transform((given, context): string => {
  if (/[;\s]/.test(given.trim())) {
    context.addIssue({ code: 'custom', message: `is ${given}; separate endpoints with commas` });
    return z.NEVER;
  }
  const [, scheme = '', rest = ''] = /^([a-z]+:\/\/)?(.*?)\/?$/i.exec(given) ?? [];
  const checked = hostPortOf(
    `${scheme.toLowerCase()}${/:\d+$/.test(rest) ? rest : `${rest}:${etcdPort}`}`,
  );
  const url = typeof checked === 'string' ? `http://${checked}` : '';
  if (URL.canParse(url) && new URL(url).username === '' && /^[^?#]*$/.test(url)) {
    return `${scheme.toLowerCase()}${url.slice('http://'.length)}`;
  }
  const message =
    typeof checked === 'string'
      ? `is ${given}; use host:port or a URL, for example https://etcd-1:2379`
      : checked.problem;
  context.addIssue({ code: 'custom', message });
  return z.NEVER;
});

export const upstreamSchema = {
  upstream: z
    .preprocess(
      (given) =>
        typeof given === 'string' ? given.split(',').filter((part) => part.trim() !== '') : given,
      z.array(
        endpoint,
        'must be a list of URLs, for example https://etcd-1:2379,https://etcd-2:2379',
      ),
    )
    .refine((given) => given.length > 0, 'must list at least one etcd endpoint')
    .optional(),
  upstreamCertFile: text.optional(),
  upstreamKeyFile: text.optional(),
  upstreamTrustedCaFile: text.optional(),
  allowAnonymous: yesOrNo.optional(),
  cacheBytes: bytes(0).optional(),
} as const;

export type UpstreamKey = keyof typeof upstreamSchema;

export const upstreamKeys = Object.keys(upstreamSchema) as readonly UpstreamKey[];
