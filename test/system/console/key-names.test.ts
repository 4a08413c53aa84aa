import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { op } from '@lockstep/client';
import type { Locator, Page } from 'playwright-core';
import { noBrowser } from '../../support/processes/browser.ts';
import { button, ConsoleSuite, inFolderMenu, row, shows } from '../support/console-page.ts';

const widths = [1360, 900, 390, 320];

/** Returns the text of each element, without the characters that are clipped or not displayed. */
function visibleTexts(elements: Locator): Promise<string[]> {
  return elements.evaluateAll((all) =>
    all.map((element) => {
      const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
      const range = document.createRange();
      let text = '';
      for (let node = walker.nextNode(); node !== null; node = walker.nextNode()) {
        const clips = [document.body.getBoundingClientRect()];
        let rowBox: DOMRect | undefined;
        for (let box = node.parentElement; box !== null; box = box.parentElement) {
          if (getComputedStyle(box).overflowX !== 'visible')
            clips.push(box.getBoundingClientRect());
          if (box.matches('.row')) rowBox = box.getBoundingClientRect();
        }
        for (const [at, character] of (node.textContent ?? '').split('').entries()) {
          range.setStart(node, at);
          range.setEnd(node, at + 1);
          const { left, right, top, bottom, width } = range.getBoundingClientRect();
          const isInRow = rowBox === undefined || (top >= rowBox.top && bottom <= rowBox.bottom);
          if (width > 0 && isInRow && clips.every((one) => left >= one.left && right <= one.right))
            text += character;
        }
      }
      return text;
    }),
  );
}

async function showsInFull(elements: Locator, expected: readonly string[]): Promise<void> {
  for (const width of widths) {
    await elements.page().setViewportSize({ width, height: 900 });
    await shows(elements, expected);
    assert.deepEqual(await visibleTexts(elements), expected, `at ${width} pixels`);
  }
}

describe('telling keys apart in the console', { skip: noBrowser }, () => {
  const suite = new ConsoleSuite();
  const names = (page: Page): Locator => page.locator('.canvas .name a');
  const filler = 'checkoutService'.repeat(4);

  test('shows whole keys at every width, wherever they can be changed or reverted', async (t) => {
    const rests = ['a/1/x', 'a/1/y', 'a/2/x', 'b/1/x'].map((one) =>
      one.replaceAll('/', `/${filler}`),
    );
    const keys = rests.map((rest) => `long/${rest}`);
    for (const key of keys) await suite.client.put(key, 'true');
    const page = await suite.open(t, 'keys/long/');
    await showsInFull(names(page), rests);

    await inFolderMenu(page, 'Delete folder…');
    await showsInFull(page.locator('.plan .name'), keys);
    await page.keyboard.press('Escape');

    await page.getByRole('searchbox').fill('checkout');
    await showsInFull(names(page), keys);
    await page.getByRole('switch').first().click();
    await shows(page.locator('.toast p'), [`${keys[0]} is now false.`]);

    await page.evaluate(() => location.assign('#events'));
    await showsInFull(page.locator('.log .name'), [keys[0] ?? '', ...keys.toReversed()]);
  });

  test('shows the whole path of the open folder at every width', async (t) => {
    await suite.client.put('config/staging/checkout/payments/enabled', 'true');
    const page = await suite.open(t, 'keys/config/staging/checkout/payments/');
    const path = ['All keys', 'config', 'staging', 'checkout', 'payments'];
    await shows(page.locator('.path a'), path);
    await showsInFull(page.locator('.path a:not([href="#keys"])'), path.slice(1));
  });

  test('breaks a long key after "_" on a phone, and keeps a badge apart from its value', async (t) => {
    const name = 'ALLOW_UNTRUSTED_SERVER_FETCHING_FROM_ANYWHERE';
    await suite.put({
      [`wiki/${name}`]: 'null',
      'wiki/.lockstep-document': JSON.stringify({ indent: '  ', shape: { [name]: 1 } }),
    });
    const page = await suite.open(t, 'keys/wiki/');
    await page.setViewportSize({ width: 390, height: 800 });
    const [value, badge] = await Promise.all(
      ['code', '.tag'].map((part) => page.locator(`.row .content ${part}`).boundingBox()),
    );
    assert.ok(badge.x - (value.x + value.width) >= 4);
    const lines = await page.locator('.row .full-name').evaluate((element) => {
      const byTop = new Map();
      const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
      const range = document.createRange();
      while (walker.nextNode()) {
        for (const [at, letter] of [...walker.currentNode.data].entries()) {
          range.setStart(walker.currentNode, at);
          range.setEnd(walker.currentNode, at + 1);
          const { top } = range.getBoundingClientRect();
          byTop.set(top, (byTop.get(top) ?? '') + letter);
        }
      }
      return [...byTop.values()];
    });
    assert.match(lines.join('\n'), /^(\w+_\n)+\w+$/);
  });

  test('spells out whitespace in rows and dialog titles, and marks the key of a folder', async (t) => {
    await suite.put({ 'odd/': '1', 'odd/a b': '1', 'odd/a  b': '1', 'odd/odd/': '1' });
    const page = await suite.open(t, 'keys/odd/');
    await shows(names(page), ['odd/ this folder', 'a␣␣b', 'a b', 'odd/']);
    await row(page, 'a␣␣b').click();
    await button(page, 'Rename').click();
    await shows(page.locator('#dialog-title'), ['Rename odd/a␣␣b']);
  });

  test('scrolls through rows of different heights without jumps', async (t) => {
    const keyAt = (at: number): string => `tall/${1000 + at}${filler.repeat(at % 3)}`;
    for (const from of [0, 100, 200]) {
      const success = Array.from({ length: 100 }, (_, at) => op.put(keyAt(from + at), ''));
      await suite.client.txn({ success });
    }
    const page = await suite.open(t, 'keys/tall/');
    await shows(page.locator('#key-count'), ['300 keys']);
    const table = page.getByRole('grid');
    await table.press('End');
    const [last, box] = [await page.locator('#row-299').boundingBox(), await table.boundingBox()];
    assert.ok(last && box && Math.abs(last.y + last.height - box.y - box.height) < 2);

    const moves = await table.evaluate(async (element) => {
      const { left, top } = element.getBoundingClientRect();
      const distances: number[] = [];
      for (const by of [...Array(30).fill(-100), ...Array(20).fill(100)]) {
        const id = document.elementFromPoint(left + 5, top + 300)?.closest('.row')?.id ?? '';
        const before = document.getElementById(id)?.getBoundingClientRect().top ?? Number.NaN;
        element.scrollTop += by;
        await new Promise(requestAnimationFrame);
        await new Promise(requestAnimationFrame);
        distances.push(
          before - (document.getElementById(id)?.getBoundingClientRect().top ?? 0) - by,
        );
      }
      return distances;
    });
    assert.deepEqual(
      moves.filter((error) => !(Math.abs(error) < 2)),
      [],
    );
  });
});
