import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notificationOf } from './notification.ts';
import { webhookBody } from './webhook-body.ts';

const reason = '<users/all> [look](https://other.example)';
const message = notificationOf('reboot', 'key', {
  kind: 'failed',
  at: 0,
  by: 'agent',
  host: 'a',
  reason,
});
const bodyFor = (path: string) =>
  JSON.parse(JSON.stringify(webhookBody(new URL(path, 'https://chat.example'), message)));

test('a reason makes no mention, and no link with another text, in a chat', () => {
  assert.match(bodyFor('/v1/spaces/A/messages').text, /: ‹users\/all› \[look/);
  assert.match(
    bodyFor('/workflows/a/triggers/b').attachments[0].content.body[0].text,
    /: ‹users\/all› \\\[look\\\]/,
  );
  assert.match(bodyFor('/api/webhooks/1/a').content, /\\\[look\\\]/);
  assert.match(bodyFor('/services/T1/B1/a').text, /&lt;users\/all&gt;/);
});
