/**
 * The scoreboard for required maps without keys. Opposite intentions can leave identical keys, so
 * no rule gets every row right. The intended results are model-labelled.
 *
 * A result reads "running replica / replica that starts afterward without a cache file".
 */
import { after } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { Folder, row, show, stateOf } from './scoreboard.ts';
import { Store } from './store.ts';

const empty = '{} / {}';
const kept = '{t7:true} / {t7:true}';
const held = '{t7:true} invalid / no start';
const absent = 'undefined / undefined';
const noStart = 'no start';
const rejected = 'rejected';

const jsonMap = { type: 'object', additionalProperties: { type: 'boolean' } };
const jsonSchema = {
  required: ['limit', 'blocked'],
  properties: { limit: { type: 'integer' }, blocked: jsonMap },
};
const limit = z.number();
const zodMap = z.record(z.string(), z.boolean());
const zodSchema = z.object({ limit, blocked: zodMap });
const valibotMap = v.record(v.string(), v.boolean());
const valibot = { schema: v.object({ limit: v.number(), blocked: valibotMap }) };
const arktype = { schema: type({ limit: 'number', blocked: 'Record<string, boolean>' }) };

const full = { limit: 5, blocked: { t7: true } };
const typo = { limit: 5, blokced: { t7: true, t8: true } };
const omitted = { limit: 5 };
const explicit = { limit: 5, blocked: {} };

const imports = (file) => (folder) => folder.import(file);
const replaces = (file) => (folder) => folder.replace(file);
const puts = (values) => (folder) => folder.put(values);
const deletes = (name) => (folder) => folder.delete(name);
const steps =
  (...all) =>
  async (folder) => {
    for (const step of all) await step(folder);
  };
/** Takes a step, and then reverts the folder to how it was before. */
const reverts = (step) => async (folder) => {
  const moment = await folder.revision();
  await step(folder);
  await folder.revert(moment);
};
const imported = imports(full);
const parentImported = (folder) => folder.import({ app: full }, folder.parent);
const typoInParent = (folder) => folder.replace({ app: typo }, folder.parent);
const lastEntry = deletes('blocked/t7');
const neverFilled = undefined;

let store: Store | undefined;
let folders = 0;
after(() => store?.cluster.close());

/** Runs a row in its own folder of a shared store. */
function folderRow(name, expected, run) {
  row(name, expected, async () => {
    store ??= await Store.start();
    const folder = new Folder(store, `f${++folders}/app/`);
    try {
      const result = await run(folder);
      return folder.wasRejected ? rejected : result;
    } finally {
      await folder.stopReplicas();
      await store.change((client) => client.delete({ prefix: '.lockstep-schema/' }));
    }
  });
}

/** Fills a folder, starts a replica, changes the folder, and starts another replica. */
function replicas(name, expected, fill, change, options = {}) {
  const { schema = zodSchema, json, pick = (all) => all.blocked } = options;
  folderRow(json ? `${name}, with a folder schema` : name, expected, async (folder) => {
    await fill?.(folder);
    if (json) await folder.setSchema(json);
    const running = fill ? [await folder.open({ schema })] : [];
    await change(folder);
    const all = [...running, await folder.open({ schema })];
    return all.map((replica) => stateOf(replica, pick)).join(' / ');
  });
}

/** @param expected one result, or the results without and with a folder schema. */
function both(name, expected, fill, change, options = {}) {
  const [bare, guarded = bare] = [expected].flat();
  replicas(name, bare, fill, change, options);
  replicas(name, guarded, fill, change, { ...options, json: jsonSchema });
}

const caught = [held, rejected];
const notCaught = { intended: held, actual: empty };

// Emptying a map.

for (const [how, fill] of Object.entries({ imported, 'filled by put': puts(full) })) {
  both(`last entry deleted, ${how}`, empty, fill, lastEntry);
  both(`last entry deleted in the console, ${how}`, empty, fill, (folder) =>
    folder.deleteInConsole('blocked/t7'),
  );
  both(`map deleted by prefix, ${how}`, empty, fill, deletes('blocked/'));
  both(`import --delete of {}, ${how}`, empty, fill, replaces(explicit));
  both(`import --delete of a typo, ${how}`, caught, fill, replaces(typo));
  // This file is also what `export` prints for an emptied map.
  both(`import --delete without the map, ${how}`, [notCaught, rejected], fill, replaces(omitted));
  both(`import of a typo, ${how}`, kept, fill, imports(typo));
  both(`import without the map, ${how}`, kept, fill, imports({ limit: 6 }));
}
replicas('last entry deleted, valibot', empty, imported, lastEntry, valibot);
replicas('last entry deleted, arktype', empty, imported, lastEntry, arktype);
both('last entry deleted, parent imported', empty, parentImported, lastEntry);
both(
  'last entry deleted from a map that put added to an import',
  empty,
  steps(imports(omitted), puts({ 'blocked/t7': true })),
  lastEntry,
);
both(
  'last entry deleted, then an import adds a key',
  empty,
  imported,
  steps(lastEntry, imports({ beta: true })),
);
both(
  'last entry deleted, then import --delete of an edited export',
  empty,
  imported,
  steps(lastEntry, async (folder) => folder.replace({ ...(await folder.export()), beta: true })),
);
both('first import without the map', '{}', neverFilled, imports(omitted));
both('first import of {}', '{}', neverFilled, imports(explicit));
const explicitThenPut = steps(imports(explicit), puts({ 'blocked/t7': true }));
both('{} imported, an entry put and deleted', empty, explicitThenPut, lastEntry);
replicas(
  'map of sections: import --delete drops one entry, and the last is deleted',
  empty,
  imports({ limit: 5, blocked: { a: { on: true }, b: { on: true } } }),
  steps(replaces({ limit: 5, blocked: { a: { on: true } } }), deletes('blocked/a/')),
  { schema: z.object({ blocked: z.record(z.string(), z.object({ on: z.boolean() })) }) },
);
replicas('import --delete without a map that has a default', empty, imported, replaces(omitted), {
  schema: z.object({ blocked: zodMap.default({}) }),
});
both(
  'import --delete without an optional section',
  absent,
  imports({ ...full, proxy: { host: 'p' } }),
  replaces(full),
  {
    schema: zodSchema.extend({ proxy: z.object({ host: z.string() }).optional() }),
    pick: (all) => all.proxy,
  },
);
folderRow('override removed, then the last default entry deleted', '{}', async (folder) => {
  const defaults = `${folder.parent}common/`;
  await folder.import({ blocked: { t1: true } }, defaults);
  await folder.import(full);
  const running = await folder.open({ schema: zodSchema, defaults });
  await folder.replace(omitted);
  await folder.store.change((client) => client.delete(`${defaults}blocked/t1`));
  return stateOf(running, (all) => all.blocked);
});

// What other readers see.

async function exportAndReader(folder) {
  await folder.import(full);
  const running = await folder.open({});
  await lastEntry(folder);
  return `${show((await folder.export()).blocked)} / ${stateOf(running, (all) => all.blocked)}`;
}
folderRow('emptied map in an export / a reader without a schema', absent, exportAndReader);
folderRow(
  'emptied map in an export / a reader without a schema, with a folder schema',
  { intended: empty, actual: absent },
  (folder) => folder.setSchema(jsonSchema).then(() => exportAndReader(folder)),
);
folderRow('keys left after the last entry, with a folder schema', 'limit', async (folder) => {
  await folder.setSchema(jsonSchema);
  await steps(imported, lastEntry)(folder);
  return `${await folder.names()}`;
});

// Misspelling a map.

replicas('import --delete of a typo, valibot', held, imported, replaces(typo), valibot);
// arktype keeps unknown fields, so it ignores nothing.
replicas('import --delete of a typo, arktype', notCaught, imported, replaces(typo), arktype);
both('import --delete of a typo into the parent', caught, parentImported, typoInParent);
both('import --delete of a typo, parent imported', caught, parentImported, replaces(typo));
both('first import of a typo', [noStart, rejected], neverFilled, imports(typo));
both('{} imported, an entry put, then a typo', caught, explicitThenPut, replaces(typo));
const heldEmpty = ['{} invalid / no start', rejected];
both('{} imported, then a typo', heldEmpty, imports(explicit), replaces(typo));
both('last entry deleted, then a typo', heldEmpty, imported, steps(lastEntry, replaces(typo)));
both(
  'last entry deleted and put back, then a typo',
  caught,
  imported,
  steps(lastEntry, puts(full), replaces(typo)),
);
const many = (value) =>
  Object.fromEntries(Array.from({ length: 1_500 }, (_, at) => [`key${at}`, value]));
replicas(
  'a typo among 1,500 changed keys',
  held,
  imports({ ...full, z: many(1) }),
  replaces({ ...typo, z: many(2) }),
);
replicas(
  'a typo imported twice',
  held,
  imported,
  steps(replaces(typo), replaces({ ...typo, beta: true })),
);
const renamed = replaces({ limit: 5, banned: { t7: true } });
both('import --delete with another name for the map', [notCaught, rejected], imported, renamed);
replicas('import --delete with another name, strict', rejected, imported, renamed, {
  json: { ...jsonSchema, additionalProperties: false },
});

// The way back.

replicas(
  'a typo corrected, then the last entry deleted',
  empty,
  imported,
  steps(replaces(typo), replaces(full), lastEntry),
);
replicas(
  'a typo in the parent corrected in the folder, then the last entry deleted',
  empty,
  parentImported,
  steps(typoInParent, replaces(full), lastEntry),
);
// The misspelled section is still there, so the keys are the same as right after the typo.
replicas(
  'a typo repaired by put, then the last entry deleted',
  { intended: empty, actual: held },
  imported,
  steps(replaces(typo), puts(full), lastEntry),
);
replicas('a typo reverted', kept, imported, reverts(replaces(typo)));
replicas(
  'a typo reverted, then the last entry deleted',
  empty,
  imported,
  steps(reverts(replaces(typo)), lastEntry),
);
replicas('an omission undone, then the last entry deleted', empty, imported, async (folder) => {
  const moment = await folder.revision();
  await folder.replace(omitted);
  await folder.revert(moment, await folder.revision());
  await lastEntry(folder);
});
replicas(
  'an omission reverted, then the last entry deleted, filled by put',
  empty,
  puts(full),
  steps(reverts(replaces(omitted)), lastEntry),
);
both('deletion of the last entry reverted', kept, imported, reverts(lastEntry));
both(
  'revert to an emptied map',
  empty,
  imported,
  steps(lastEntry, reverts(imports({ limit: 5, blocked: { t8: true } }))),
);
both('revert to before the map existed', empty, imports(omitted), reverts(imported));

// Sections with named fields, which are not maps.

const libraries = {
  zod: {
    fields: {
      required: z.string(),
      defaulted: z.string().default('localhost'),
      optional: z.string().optional(),
    },
    modes: { stripping: z.object, strict: z.strictObject, loose: z.looseObject },
    schemaOf: (object, host) => z.object({ on: z.boolean(), db: object({ host }) }),
  },
  valibot: {
    fields: {
      required: v.string(),
      defaulted: v.optional(v.string(), 'localhost'),
      optional: v.optional(v.string()),
    },
    modes: { stripping: v.object, strict: v.strictObject, loose: v.looseObject },
    schemaOf: (object, host) => v.object({ on: v.boolean(), db: object({ host }) }),
  },
  arktype: {
    fields: {
      required: { host: 'string' },
      defaulted: { host: "string = 'localhost'" },
      optional: { 'host?': 'string' },
    },
    modes: { stripping: 'delete', strict: 'reject', loose: 'ignore' },
    schemaOf: (unknown, fields) => type({ on: 'boolean', db: { ...fields, '+': unknown } }),
  },
};
const withDb = imports({ on: true, db: { host: 'db-1' } });
const dbTypo = { on: true, bd: { host: 'db-2' } };
const dbHeld = '{host:db-1} invalid / no start';

for (const [library, { fields, modes, schemaOf }] of Object.entries(libraries)) {
  for (const [mode, object] of Object.entries(modes)) {
    const section = (what, kind, expected, fill, change) =>
      replicas(`section ${what}, ${library}, ${mode}, ${kind} field`, expected, fill, change, {
        schema: schemaOf(object, fields[kind]),
        pick: (all) => all.db,
      });
    section('deleted', 'required', dbHeld, withDb, deletes('db/'));
    section('deleted', 'defaulted', dbHeld, withDb, deletes('db/'));
    // Deleting the section leaves the same keys as unsetting its only field, which is allowed.
    const unset = mode === 'stripping' ? { intended: empty, actual: dbHeld } : empty;
    section('deleted', 'optional', unset, withDb, deletes('db/'));

    const keepsTypo = library === 'arktype' && mode !== 'stripping';
    const replaced = keepsTypo ? { intended: dbHeld, actual: empty } : dbHeld;
    const first = keepsTypo ? { intended: noStart, actual: '{}' } : noStart;
    section('misspelled by import --delete', 'optional', replaced, withDb, replaces(dbTypo));
    section('misspelled in the first import', 'optional', first, neverFilled, imports(dbTypo));
    section('misspelled by put', 'optional', first, neverFilled, puts(dbTypo));
  }
}
for (const [kind, db] of Object.entries({
  required: { properties: { host: { type: 'string' } }, required: ['host'] },
  defaulted: { properties: { host: { type: 'string', default: 'localhost' } } },
  optional: { properties: { host: { type: 'string' } } },
})) {
  replicas(`section deleted, ${kind} field`, rejected, withDb, deletes('db/'), {
    schema: libraries.zod.schemaOf(z.object, libraries.zod.fields[kind]),
    json: { required: ['db'], properties: { db: { type: 'object', ...db } } },
  });
}

// Healthy look-alikes: a map loses its last entry beside a field with a similar name.

const entry = { t7: true };
const section = { name: 'x' };
const zodSection = z.object({ name: z.string() });

/** @param map the map's path. */
function beside(name, expected, map, neighbors, schema) {
  const fill = puts({ limit: 5, ...neighbors, [map]: entry });
  const pick = (all) => map.split('/').reduce((parent, field) => parent[field], all);
  replicas(`emptied beside ${name}`, expected, fill, deletes(`${map}/t7`), { schema, pick });
}

const hosts = z.object({ limit, hosts: zodMap });
const only = (map) => z.object({ [map]: zodMap });
const renamesHost = (host) =>
  hosts.extend({ host }).transform(({ host, ...rest }) => ({ ...rest, primary: host }));

beside('an unrelated field', empty, 'hosts', { other: 'x' }, hosts);
beside('a declared string', empty, 'hosts', { host: 'x' }, hosts.extend({ host: z.string() }));
beside('an ignored string', empty, 'hosts', { host: 'x' }, hosts);
beside('an ignored list', empty, 'hosts', { host: '["x"]' }, hosts);
beside('an ignored {}', empty, 'hosts', { host: '{}' }, hosts);
beside(
  'an ignored string, valibot',
  empty,
  'users',
  { user: 'x' },
  v.object({ users: valibotMap }),
);
beside('a comment', empty, 'blocked', { _blocked: 'tenants that may not log in' }, zodSchema);
beside('router, for routes', empty, 'routes', { router: section }, only('routes'));
beside('roles, for rules', empty, 'rules', { roles: section }, only('rules'));
beside('zone12, for zone1', empty, 'zone1', { zone12: entry }, only('zone1'));
beside(
  'us-east-1b, for us-east-1a',
  empty,
  'drained/us-east-1a',
  { drained: { 'us-east-1b': entry } },
  z.object({ drained: only('us-east-1a') }),
);
for (const [kind, host, rule] of [
  ['string', 'x', z.string()],
  ['section', section, zodSection],
]) {
  const add = (name, schema) => beside(`a ${kind} ${name}`, empty, 'hosts', { host }, schema);
  add('that a transform renames', renamesHost(rule));
  add('or a boolean, renamed', renamesHost(z.union([z.boolean(), rule])));
  add(
    'that becomes a closure',
    hosts
      .extend({ host: z.any() })
      .transform(({ host, ...rest }) => ({ ...rest, get: () => host })),
  );
  add('of any type, renamed', renamesHost(z.unknown()));
  add('with a fallback, renamed', renamesHost(rule.catch('fallback')));
  add('in an intersection', z.object({ host: rule }).and(hosts));
  add('that a loose object keeps', hosts.loose());
  add('if the map has a default', z.object({ hosts: zodMap.default({}) }));
}
beside('a declared section', empty, 'hosts', { host: section }, hosts.extend({ host: zodSection }));
beside('a typo', held, 'blocked', { blokced: entry }, zodSchema);
let runs = 0;
const withCounter = zodSchema.transform((all) => ({ ...all, run: ++runs }));
beside('a typo, if the output varies', held, 'blocked', { blokced: entry }, withCounter);
beside('a typo with an invalid entry', held, 'blocked', { blokced: { t7: 'x' } }, zodSchema);
// A section that another program reads looks exactly like a typo.
beside('an ignored section', { intended: empty, actual: held }, 'hosts', { host: section }, hosts);
const storedEmpty = steps(imports({ ...explicit, blocke: section }), puts({ 'blocked/t7': true }));
both('emptied beside an ignored section, with a stored {}', empty, storedEmpty, lastEntry);

/** Deletes the last entry of a map under a folder schema. */
function guardedBeside(name, expected, map, neighbors, json) {
  folderRow(`emptied beside ${name}, with a folder schema`, expected, async (folder) => {
    await folder.put({ ...neighbors, [map]: entry });
    await folder.setSchema(json);
    await folder.delete(`${map}/t7`);
    return accepted;
  });
}

const accepted = 'accepted';
const requires = (map) => ({ required: [map], properties: { [map]: jsonMap } });
const jsonHosts = requires('hosts');

for (const [kind, host, rule] of [
  ['string', 'x', z.string()],
  ['section', section, zodSection],
]) {
  const base = { properties: { host: {} } };
  const add = (name, json) => guardedBeside(`a ${kind} ${name}`, accepted, 'hosts', { host }, json);
  add('that is declared', { ...jsonHosts, properties: { host: {}, hosts: jsonMap } });
  add('in another part of allOf', { allOf: [base, jsonHosts] });
  add('in a referenced base', { ...jsonHosts, $ref: '#/$defs/base', $defs: { base } });
  add('that is only required', { ...jsonHosts, required: ['host', 'hosts'] });
  add('among the allowed names', { ...jsonHosts, propertyNames: { enum: ['host', 'hosts'] } });
  add('in a base with an anchor', {
    ...jsonHosts,
    $ref: '#base',
    $defs: { base: { $anchor: 'base', ...base } },
  });
  add('in a referenced base, strict', {
    ...jsonHosts,
    $ref: '#/$defs/base',
    $defs: { base },
    unevaluatedProperties: false,
  });
  // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
  add('that makes the map required', { ...base, if: { required: ['host'] }, then: jsonHosts });
  const intersection = z.object({ host: rule }).and(only('hosts'));
  add("in zod's intersection", z.toJSONSchema(intersection, { io: 'input' }));
}
guardedBeside(
  'a nested section in another part of allOf',
  accepted,
  'web/hosts',
  { web: { host: section } },
  { allOf: [{ properties: { host: {} } }, jsonHosts].map((web) => ({ properties: { web } })) },
);
guardedBeside(
  'a map that matches patternProperties',
  accepted,
  'zone-a',
  { 'zone-ab': entry },
  { ...requires('zone-a'), patternProperties: { '^zone-': jsonMap } },
);
guardedBeside(
  'a map that matches additionalProperties',
  accepted,
  'en',
  { eng: entry },
  { ...requires('en'), additionalProperties: jsonMap },
);
guardedBeside(
  'an ignored string in a section',
  accepted,
  'ingress/hosts',
  { ingress: { host: 'x' } },
  { properties: { ingress: jsonHosts } },
);
guardedBeside('an ignored list', accepted, 'hosts', { host: '["x"]' }, jsonHosts);
guardedBeside('roles, for rules', accepted, 'rules', { roles: section }, requires('rules'));
guardedBeside(
  'another empty map',
  accepted,
  'rules',
  { limit: 5 },
  { allOf: [requires('rule'), requires('rules')] },
);
guardedBeside('a typo', rejected, 'blocked', { blokced: entry }, requires('blocked'));
guardedBeside(
  'a typo that is declared in another section',
  rejected,
  'hosts',
  { host: entry },
  { ...jsonHosts, properties: { hosts: jsonMap, db: { properties: { host: {} } } } },
);
guardedBeside(
  'an ignored section',
  { intended: accepted, actual: rejected },
  'hosts',
  { host: section },
  jsonHosts,
);
