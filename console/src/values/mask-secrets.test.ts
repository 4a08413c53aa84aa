import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dots, maskedText } from './mask-secrets.ts';

test('a value is hidden whole if the name of its key tells of a secret', () => {
  const names = [
    'db/password',
    'DB_PASS',
    'stripe/apiKey',
    'tls.key',
    'app/secrets/a',
    'token',
    'dbPass',
    'password-copy',
  ];
  for (const key of names) assert.equal(maskedText('12345', key).text, dots, key);
  for (const key of ['token-ttl', 'bypass', 'password/min-length', 'sort-key']) {
    assert.equal(maskedText('12345', key).text, '12345', key);
  }
  assert.equal(maskedText('true', 'require-password').text, 'true');
});

test('only the secret parts of other values are hidden', () => {
  for (const [text, shown] of [
    ['postgres://app:p@ss@db:5432/shop', 'postgres://app:•@db:5432/shop'],
    ['{"user":"a","dbPassword": "x\\"y","port":1}', '{"user":"a","dbPassword": "•","port":1}'],
    ['{"tokens":["a","b"],"pwd":1234}', '{"tokens":•,"pwd":•}'],
    ['postgres://app:ab/cd@db', 'postgres://app:•@db'],
    ['{"secrets":{"a":"}","b":{"c":[1]}},"port":1}', '{"secrets":•,"port":1}'],
    ['{"text":"{\\"password\\":\\"x\\"}"}', '{"text":"{\\"password\\":\\"•\\"}"}'],
    ['[{"name":"DB_PASSWORD", "value":"x"}]', '[{"name":"DB_PASSWORD", "value":"•"}]'],
    [
      '- name: DB_PASSWORD\n  value: x\n- name: A\n  value: b',
      '- name: DB_PASSWORD\n  value: •\n- name: A\n  value: b',
    ],
    ['secrets:\n  a: x\n  b: y\nport: 1', 'secrets:•\nport: 1'],
    ['secrets:\n  a: x\n\n  b: y\n\nport: 1', 'secrets:•\n\nport: 1'],
    ['password: | # note\n  x\nport: 1', 'password: |•\nport: 1'],
    ['secrets:  # note\n  a: x\n# more\n  b: y\nport: 1', 'secrets:  # note•\nport: 1'],
    ['app:\n  tokens:\n  - x\n  - y\n  port: 1', 'app:\n  tokens:•\n  port: 1'],
    ['db: {user: a, password: two words, port: 1}', 'db: {user: a, password: •, port: 1}'],
    ['<user>a</user><password>b</password>', '<user>a</user><password>•</password>'],
    ['user: a\npassword: two words\nport: 1', 'user: a\npassword: •\nport: 1'],
    ['db:\n  secret: |\n    one\n    two\n  port: 1', 'db:\n  secret: |•\n  port: 1'],
    ["HOST=a\nAPI_KEY='abc'", 'HOST=a\nAPI_KEY=•'],
    ['Server=db;Password=abc;Port=1', 'Server=db;Password=•;Port=1'],
    ['-----BEGIN PRIVATE KEY-----\nAAAA\n-----END', '-----BEGIN PRIVATE KEY-----•-----END'],
    [`use ghp_${'a'.repeat(36)}`, 'use •'],
    ['https://example.com:8443/a@b', 'https://example.com:8443/a@b'],
  ] as const) {
    assert.equal(maskedText(text).text, shown.replaceAll('•', dots));
  }
});

test("an application's key is masked, but keys that identify data are not", () => {
  for (const key of ['shop/APP_KEY', 'appKey', 'SECURE_AUTH_KEY', 'jwt-key'])
    assert.equal(maskedText('12345', key).text, dots, key);
  for (const key of [
    'sort_key',
    'PARTITION_KEY',
    'cacheKey',
    'app/key',
    'APP_KEY_LENGTH',
    'webapp_key',
    'oauth_keys',
    'app.keys',
  ])
    assert.equal(maskedText('12345', key).text, '12345', key);
  assert.equal(maskedText('APP_KEY=abc\nSORT_KEY=id').text, `APP_KEY=${dots}\nSORT_KEY=id`);
  const laravelKey = `base64:${'A'.repeat(43)}=`;
  assert.equal(maskedText(laravelKey, 'APP_PREVIOUS_KEYS').text, `base64:${dots}`);
});

test('a number of tokens is not masked, but a numeric token is', () => {
  assert.equal(maskedText('4096', 'llm/max_tokens').text, '4096');
  for (const text of ['{"maxTokens": 4096}', 'max_tokens: 4096', 'MAX_TOKENS=4096'])
    assert.equal(maskedText(text).text, text);
  for (const text of ['{"tokens":482913}', 'TOKENS=482913', 'tokens: 482913', 'h/?tokens=482913'])
    assert.equal(maskedText(text).text, text.replace('482913', dots));
  for (const [text, key] of [
    ['123456', 'otp_token'],
    ['123456', 'app/tokens'],
    ['123456', 'tokens/ada'],
    ['123456', 'secrets/otp_tokens'],
    ['abc', 'api_tokens'],
    ['1234567890123456', 'api_tokens'],
  ])
    assert.equal(maskedText(text, key).text, dots, key);
});
