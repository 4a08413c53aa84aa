/** Schemas that services use, and the values that operators store for them. */

import { z } from 'zod';

/** The valid values of each key. */
export const validValues: Readonly<Record<string, readonly unknown[]>> = {
  keep: [1, 30, 90],
  unit: ['days', 'years'],
  payments: [true, false],
  'db/url': ['https://db-1.test/', 'https://db-2.test/'],
  'db/pin': ['0123', '4567', 'secret'],
  'pool/min': [1, 5, 20],
  'pool/max': [10, 50],
  'blocked/tenant-7': [true],
  'blocked/tenant-9': [true, false],
};

export const typos: Readonly<Record<string, unknown>> = {
  keep: '9o',
  unit: 'year',
  payments: 'no',
  paymnets: false,
  'db/url': 'db-3',
  'pool/min': 500,
  'blocked/tenant-7': 'ture',
};

const unit = z.enum(['days', 'years']);
const db = z.object({ url: z.url(), pin: z.coerce.string() });
const pool = z.object({ min: z.number().default(1), max: z.number().default(100) });
const blocked = z.record(z.string(), z.boolean());
const fields = { keep: z.number(), unit, payments: z.boolean(), db, pool, blocked };

export const schemas = {
  none: undefined,
  nested: z.object(fields),
  defaulted: z.object({
    keep: z.number().default(7),
    unit: unit.default('days'),
    payments: z.boolean().default(true),
    db: db.optional(),
    pool: pool.prefault({}),
    blocked: blocked.default({}),
  }),
  refined: z
    .object({ ...fields, pool: pool.refine(({ min, max }) => min <= max).prefault({}) })
    .refine(({ keep, unit }) => keep <= 30 || unit === 'days'),
  transformed: z
    .object({
      keep: z.number().default(7),
      unit: unit.default('days'),
      db: z.object({ url: z.string().transform((url) => new URL(url).host) }).optional(),
      blocked: blocked.transform((tenants) => new Map(Object.entries(tenants))),
    })
    .transform(({ keep, unit, ...rest }) => ({
      ...rest,
      days: keep * (unit === 'days' ? 1 : 365),
    })),
  strict: z.strictObject({ ...fields, payments: z.boolean().default(true) }),
};

/** A document that every schema accepts. */
export const firstValues = {
  keep: 90,
  unit: 'days',
  payments: true,
  'db/url': 'https://db-1.test/',
  'db/pin': '0123',
  'pool/min': 1,
  'pool/max': 10,
  'blocked/tenant-7': true,
};

/** Turns values by key name into the file that an operator would import. */
export function fileOf(values: Readonly<Record<string, unknown>>): object {
  const file = {};
  for (const [key, value] of Object.entries(values)) {
    const [name, field] = key.split('/');
    file[name] = field === undefined ? value : { ...file[name], [field]: value };
  }
  return file;
}
