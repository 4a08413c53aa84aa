// Preloaded into a member. On a message, it fills the young generation and reports what the process uses.
const http = require('node:http');
const { setImmediate: nextTurn } = require('node:timers/promises');
const { getHeapSpaceStatistics } = require('node:v8');

// Node 20 has no export that loads undici, so an unused export stands in for it.
let hasReadAllExports = false;
Object.defineProperty(http, 'setMaxIdleHTTPParsers', {
  get: () => {
    hasReadAllExports = true;
    return undefined;
  },
});

process.once('message', async () => {
  // The young generation grows when objects survive.
  const survivors = [];
  let semiSpaceBytes = 0;
  while (survivors.length < 400) {
    survivors.push(Array.from({ length: 5_000 }, (_, at) => ({ at })));
    await nextTurn();
    const young = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
    semiSpaceBytes = Math.max(semiSpaceBytes, young.space_used_size + young.space_available_size);
  }
  process.send({
    // V8 sizes a semi-space in powers of two, but its statistics sometimes include a few more pages.
    semiSpaceMiB: 2 ** Math.round(Math.log2(semiSpaceBytes / 2 ** 20)),
    loadsUndici: hasReadAllExports || process.moduleLoadList.some((name) => /undici/.test(name)),
  });
});
