// Import a configuration file, follow it as a typed object, and undo a bad change. Requires zod.
import { execFileSync } from 'node:child_process';
import { delimiter } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Client, LiveDocument } from 'lockstep/client';
import { z } from 'zod';

// Runs the CLI, as an operator or a deploy script would. In a clone, it is in ../bin.
const PATH = fileURLToPath(new URL('../bin', import.meta.url)) + delimiter + process.env.PATH;
function lockstep(args, input) {
  execFileSync('lockstep', args, { input, env: { ...process.env, PATH }, stdio: 'pipe' });
}

const file = '{"db": {"host": "db-1", "port": 5432}, "payments": false}';
lockstep(['import', '-', 'example-app/', '--format', 'json', '--yes'], file);

const schema = z.object({
  db: z.object({ host: z.string(), port: z.number().max(65535) }),
  payments: z.boolean().default(true),
});
const client = Client.fromEnv();
// A real service would also pass cacheFile, to keep its settings if it restarts during an outage.
const config = await LiveDocument.open(client, 'example-app/', { schema });
console.log('imported:', config.value);

async function show(label) {
  const { header } = await client.range('example-app/');
  await config.waitFor(header.revision);
  console.log(label, config.value.db, config.staleReason ?? 'up to date');
}

await client.put('example-app/db/host', 'db-2');
await show('changed:');

// The store rejects a number that isn't JSON, such as 543z, but only the service knows the range.
// The document keeps its last valid value, and emits a warning that names the key.
const typo = await client.put('example-app/db/port', '543222');
await show('after a typo:');

lockstep(['revert', 'example-app/', '--change', `${typo.header.revision}`, '--yes']);
await show('after undoing it:');

config.close();
await client.delete({ prefix: 'example-app/' });
await client.close();
