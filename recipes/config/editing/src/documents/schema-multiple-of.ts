import { _, type CodeKeywordDefinition, str } from 'ajv';

/** `multipleOf` with decimal arithmetic: 19.99 is a multiple of 0.01, but not in floating point. */
export const multipleOf: CodeKeywordDefinition = {
  keyword: 'multipleOf',
  type: 'number',
  schemaType: 'number',
  error: { message: ({ schemaCode }) => str`must be multiple of ${schemaCode}` },
  code: (context) => {
    const check = context.gen.scopeValue('func', { ref: isMultiple });
    context.pass(_`${check}(${context.data}, ${context.schemaCode})`);
  },
};

function isMultiple(value: number, step: number): boolean {
  // Try binary arithmetic first: 2 ** 62 is exact in binary, but its shortest decimal form is not.
  if (value % step === 0) return true;
  if (!Number.isFinite(step)) return false;
  const [dividend, divisor] = [decimalOf(value), decimalOf(step)];
  const lowest = Math.min(dividend.exponent, divisor.exponent);
  const whole = ({ digits, exponent }: Decimal): bigint =>
    digits * 10n ** BigInt(exponent - lowest);
  return whole(dividend) % whole(divisor) === 0n;
}

interface Decimal {
  readonly digits: bigint;
  readonly exponent: number;
}

function decimalOf(value: number): Decimal {
  const [mantissa = '', exponent] = value.toExponential().split('e');
  const [first = '', fraction = ''] = mantissa.split('.');
  return { digits: BigInt(first + fraction), exponent: Number(exponent) - fraction.length };
}
