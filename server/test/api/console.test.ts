import assert from 'node:assert/strict';
import test from 'node:test';
import { http, openApis } from '../../../test/support/members/apis.ts';
import { type ConsoleFile, consoleHandler } from '../../src/api/console/static-files.ts';

const bytes = (text: string) => new TextEncoder().encode(text);
const files: readonly ConsoleFile[] = [
  {
    path: '/',
    contentType: 'text/html; charset=utf-8',
    body: bytes('<!doctype html>'),
    gzipped: () => bytes('compressed'),
    etag: '"h"',
  },
  {
    path: '/console.js',
    contentType: 'text/javascript; charset=utf-8',
    body: bytes('1'),
    gzipped: () => bytes('compressed'),
    etag: '"j"',
  },
];

test('the console page and its script have their content types, with any query', async (t) => {
  const apis = await openApis(t, { console: files });
  const page = await http(apis, '/');
  assert.deepEqual(
    [page.status, page.headers['content-type'], page.text],
    [200, 'text/html; charset=utf-8', '<!doctype html>'],
  );
  assert.equal((await http(apis, '/?from=bookmark')).text, '<!doctype html>');
  const script = await http(apis, '/console.js');
  assert.deepEqual(
    [script.status, script.headers['content-type'], script.text],
    [200, 'text/javascript; charset=utf-8', '1'],
  );
});

test('the content security policy restricts the console page to its own cluster', async (t) => {
  const apis = await openApis(t, { console: files });
  for (const path of ['/', '/console.js']) {
    const { headers } = await http(apis, path);
    const policy = new Map(
      String(headers['content-security-policy'])
        .split('; ')
        .map((directive) => [directive.split(' ')[0], directive.split(' ').slice(1).join(' ')]),
    );
    assert.equal(policy.get('default-src'), "'none'");
    for (const name of ['script-src', 'style-src', 'connect-src', 'img-src']) {
      assert.equal(policy.get(name), "'self'", name);
    }
    for (const name of ['base-uri', 'form-action', 'frame-ancestors']) {
      assert.equal(policy.get(name), "'none'", name);
    }
    assert.equal(policy.get('require-trusted-types-for'), "'script'");
    assert.doesNotMatch([...policy.values()].join(' '), /unsafe|\*|https?:/);
    assert.equal(headers['x-content-type-options'], 'nosniff');
    assert.equal(headers['referrer-policy'], 'no-referrer');
  }
});

test('the content security policy names the members whose addresses are plain hosts', () => {
  const members = ['b.example:2379', '', '[::1]:2379', 'x:1; script-src *', '*:2379'];
  const policy = consoleHandler(files, 'wss')('/', {}, members)?.headers['content-security-policy'];
  assert.match(policy ?? '', /; connect-src 'self' wss:\/\/b\.example:2379; base-uri/);
});

test('the console page is compressed for a browser that accepts gzip', async (t) => {
  const apis = await openApis(t, { console: files });
  const ask = (accepted: string) => http(apis, '/', { headers: { 'accept-encoding': accepted } });
  for (const accepted of ['gzip, deflate, br', 'br, GZIP;q=0.5']) {
    const { text, headers } = await ask(accepted);
    assert.deepEqual(
      [text, headers['content-encoding'], headers.vary],
      ['compressed', 'gzip', 'accept-encoding'],
    );
  }
  for (const accepted of ['br', 'gzip;q=0', 'gzip; q=0.0, br', 'x-gzipped']) {
    assert.equal((await ask(accepted)).text, '<!doctype html>', accepted);
  }
});

test('HEAD for the console page returns the headers of GET without a body', async (t) => {
  const apis = await openApis(t, { console: files });
  const [get, head] = [await http(apis, '/'), await http(apis, '/', { method: 'HEAD' })];
  assert.deepEqual([head.status, head.text], [200, '']);
  for (const name of ['content-length', 'content-type', 'etag', 'content-security-policy']) {
    assert.ok(get.headers[name], name);
    assert.equal(head.headers[name], get.headers[name], name);
  }
});

test('a request for the console page gets status 304 when the browser has the current version', async (t) => {
  const apis = await openApis(t, { console: files });
  const first = await http(apis, '/');
  assert.equal(first.headers.etag, '"h"');
  assert.equal(first.headers['cache-control'], 'no-cache');
  const ask = (tags: string) => http(apis, '/', { headers: { 'if-none-match': tags } });
  for (const tags of ['"h"', 'W/"h"', '"a", "h"', '*']) {
    const again = await ask(tags);
    assert.deepEqual([again.status, again.text, again.headers.etag], [304, '', '"h"'], tags);
  }
  for (const tags of ['"j"', 'h', '"H"', '']) assert.equal((await ask(tags)).status, 200, tags);
});

test('the console page allows only GET and HEAD', async (t) => {
  const apis = await openApis(t, { console: files });
  for (const method of ['POST', 'PUT', 'DELETE']) {
    const { status, headers, json } = await http(apis, '/', { method });
    assert.deepEqual([status, headers.allow], [405, 'GET, HEAD'], method);
    assert.equal(json.error.data.code, 'method_not_allowed');
  }
});

test('paths next to the console files get status 404', async (t) => {
  const apis = await openApis(t, { console: files });
  for (const path of ['/index.html', '/console', '/console.js/', '//', '/favicon.ico', '/../']) {
    const { status, json } = await http(apis, path);
    assert.deepEqual([status, json.error.data.code], [404, 'not_found'], path);
  }
});

test('the console page refuses requests from other origins', async (t) => {
  const apis = await openApis(t, { console: files });
  const foreign = await http(apis, '/', { headers: { origin: 'http://evil.example' } });
  assert.deepEqual([foreign.status, foreign.json.error.data.code], [403, 'forbidden_origin']);
});

test('a member without a built console page explains how to build the page', async (t) => {
  const apis = await openApis(t);
  const { status, headers, text } = await http(apis, '/');
  assert.deepEqual([status, headers['content-type']], [503, 'text/plain; charset=utf-8']);
  assert.match(text, /npm run build/);
  assert.equal((await http(apis, '/console.js')).status, 404);
});

test('only the worker for schemas may compile code, and it may load nothing', () => {
  const path = '/console-schema-worker.js';
  const page = consoleHandler(
    files.map((file) => ({ ...file, path })),
    'ws',
  );
  assert.equal(
    page(path, {}, ['b:2379'])?.headers['content-security-policy'],
    "default-src 'none'; script-src 'unsafe-eval'",
  );
});
