import type { Console } from '../console.ts';
import { type Address, fragmentOf } from './address.ts';

/** Copies the link to an address. Shows the link instead if the browser refuses. */
export function copyLink(console: Console, address: Address): void {
  const link = `${console.origin}/${fragmentOf(address)}`;
  const fill = (event: ClipboardEvent): void => {
    event.preventDefault();
    event.clipboardData?.setData('text/plain', link);
  };
  document.addEventListener('copy', fill);
  // A page without TLS has no `navigator.clipboard`.
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', fill);
  console.toast.show({ text: isCopied ? 'The link is copied.' : `Copy this link: ${link}` });
}
