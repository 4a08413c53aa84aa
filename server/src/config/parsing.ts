import type * as z from 'zod';
import { ConfigError } from './config-error.ts';
import { type RawConfig, type SettingWording, schema, settingKeys } from './settings.ts';

/** Validates each setting and adds the defaults. @throws ConfigError with all problems. */
export function parsedSettings(raw: RawConfig, nameOf: SettingWording): z.infer<typeof schema> {
  const parsed = schema.safeParse(raw);
  if (parsed.success) return parsed.data;
  throw new ConfigError(
    parsed.error.issues.map(({ path, message }) => {
      const key = settingKeys.find((known) => known === path[0]);
      if (key === undefined) return message;
      return `${nameOf(key)} ${message}${givenValue(raw[key])}`;
    }),
  );
}

function givenValue(given: unknown): string {
  if (given === undefined) return '';
  if (typeof given !== 'string') return ` (given: ${JSON.stringify(given)})`;
  // `docker --env-file`, for example, keeps the quotation marks of a value.
  return /^["']/.test(given) ? ` (given with quotation marks: ${given})` : ` (given: "${given}")`;
}
