import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { LinkedList, type Place } from './linked-list.ts';

test('a linked list has the same items in the same order as an array', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat({ max: 30 }), { maxLength: 60 }), (steps) => {
      const list = new LinkedList<number>();
      const places: Place<number>[] = [];
      for (const [number, step] of steps.entries()) {
        if (step < places.length) for (const place of places.splice(step, 1)) list.remove(place);
        else places.push(list.add(number));
        const items: number[] = [];
        for (let place = list.first; place !== undefined; place = place.next)
          items.push(place.item);
        assert.deepEqual(
          items,
          places.map(({ item }) => item),
        );
      }
    }),
  );
});
