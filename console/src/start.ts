/**
 * Says why the code of the page did not load. This is no module: browsers send an Origin with the request for a module, and
 * the member refuses that of a proxy unless it is allowed.
 */

async function reason(): Promise<string> {
  // A POST has the Origin, too.
  const { status } = await fetch('console.js', { method: 'POST' });
  return status === 403
    ? `The member does not accept pages from ${location.origin}. Start the members with --allow-origin ${location.origin}`
    : 'A file of the page could not be loaded. Reload the page. A proxy must send all its requests to members of one version.';
}

addEventListener(
  'error',
  async ({ target }) => {
    if (!(target instanceof HTMLScriptElement)) return;
    const text = await reason().catch(() => 'The member does not respond. Reload the page.');
    document.getElementById('start-reason')?.replaceChildren(text);
    document.getElementById('start')?.classList.add('has-failed');
  },
  { capture: true },
);
