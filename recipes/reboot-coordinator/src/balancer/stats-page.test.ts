import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { pageUrl, parseServers, readPage } from './stats-page.ts';

const head = '# pxname,svname,qcur,scur,status,weight,type,last_chk,check_status,addr,\n';
const csv = `${head}web,FRONTEND,,9,OPEN,,0,,,,\nweb,a,1,2,DOWN,1,2,"no ""ok"", but 500",* L7STS,[fd00::1]:80,\n`;

test('the servers are read by the names of the columns, also behind a quoted comma', () => {
  const address = { host: 'fd00::1', port: 80 };
  assert.deepEqual(parseServers(csv), [
    {
      ...{ backend: 'web', name: 'a', address, status: 'DOWN', weight: 1, isBackup: false },
      ...{ requests: 3, total: 0, connections: 2, check: 'L7STS', agent: '' },
    },
  ]);
});

test('an unrelated page or a partial stats page is rejected', () => {
  assert.throws(() => parseServers('<html>'), /not an HAProxy stats page/);
  assert.throws(() => parseServers(csv.slice(0, -9)), /truncated/);
});

test('a password is sent as HAProxy expects it, and stands in no message', async (t) => {
  const server = createServer(({ url, headers }, response) => {
    const isRight = headers.authorization === `Basic ${btoa('ann:a/b@c%')}`;
    response.writeHead(isRight && url === '/haproxy?stats;csv' ? 200 : 401).end(csv);
  });
  await once(server.listen({ host: '127.0.0.1', port: 0, signal: t.signal }), 'listening');
  const page = (password) =>
    `http://ann:${password}@127.0.0.1:${server.address().port}/haproxy?stats`;
  const read = await readPage(page('a%2Fb@c%'), t.signal);
  assert.deepEqual([read.from, read.rows.length], ['127.0.0.1', 1]);
  const { why } = await readPage(page('se@cret'), t.signal);
  assert.match(why, /^cannot read http:\/\/ann:\*\*\*@127\.0\.0\.1:\d+\/haproxy\?stats: HTTP 401/);
  assert.throws(() => pageUrl('ann:secret@10.0.0.1'), /^[^@]*is not a valid stats page URL/);
});
