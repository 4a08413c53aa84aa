/**
 * Returns the message of a failed run without numbers, members, keys and values, so that two
 * violations of the same rule have the same text.
 */
export function ruleOf(message: string): string {
  const [first = ''] = message.split('\n');
  return first
    .replace(/[{[].*[\]}]/g, '{..}')
    .replace(/"[^"]*"/g, '".."')
    .replace(/\bv\d+\.*/g, 'V')
    .replace(/[\w./]+=[^\s,;]*/g, 'K=V')
    .replace(/\b(config|lock|account|leased|queue)\/\w*/g, 'K')
    .replace(/\b[0-9a-f]{12,}\b/g, 'N')
    .replace(/\b[a-i]\d*\b/g, 'M')
    .replace(/\d+(\.\d+)*/g, 'N')
    .replace(/\bundefined\b/g, 'N')
    .replace(/\s+/g, ' ')
    .trim();
}
