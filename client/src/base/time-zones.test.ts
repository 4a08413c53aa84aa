import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whyMisleading } from './time-zones.ts';

test('a misleading abbreviation is named with the zone in use', () => {
  assert.match(whyMisleading('BST'), /BST is interpreted as Asia\/Dhaka; .* Europe\/London$/);
  assert.match(whyMisleading('ect'), /ect is interpreted as Europe\/Paris/);
  assert.match(whyMisleading('EST'), /America\/New_York$/);
  for (const name of ['UTC', 'CET', 'Europe/London', 'Iran', 'XYZ'])
    assert.equal(whyMisleading(name), undefined, name);
});
