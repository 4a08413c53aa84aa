/**
 * Explains why the page's code failed to load. This is a classic script, because browsers send an
 * Origin header when requesting a module, and the member rejects a proxy's origin unless it is
 * allowed.
 */

async function diagnoseLoadFailure(): Promise<string> {
  // Test with a POST, which sends the Origin header just as a module request does.
  const { status } = await fetch('console.js', { method: 'POST' });
  return status === 403
    ? `This member does not allow requests from the origin ${location.origin}. Start the members with --allow-origin ${location.origin}`
    : 'Part of the console could not be loaded. Reload the page. If you are using a proxy, it must send all requests to members running the same version.';
}

addEventListener(
  'error',
  async ({ target }) => {
    if (!(target instanceof HTMLScriptElement)) return;
    const text = await diagnoseLoadFailure().catch(
      () => 'The member is not responding. Reload the page.',
    );
    document.getElementById('start-reason')?.replaceChildren(text);
    document.getElementById('start')?.classList.add('has-failed');
  },
  { capture: true },
);
