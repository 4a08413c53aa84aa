import type { DescMessage } from '@bufbuild/protobuf';
import { ProtoReader } from '../../../etcd/messages/proto-reader.ts';
import { checkOperationCount, type RequestLimits } from '../../../service/request-validation.ts';

/** The library decodes this many fields in less than a heartbeat interval. */
const cheapFieldsMax = 32_768;
/** A field takes at least a tag and one more byte. */
const fieldBytesMin = 2;

interface Counts {
  fields: number;
  /** The items of message lists. Only a transaction has any: its comparisons and operations. */
  operations: number;
}

/**
 * Rejects a request that would take long to decode, only to be rejected afterwards. Walking its
 * fields allocates nothing, whereas decoding a million of them takes over a second.
 * @throws RequestError `too_many_operations`; RangeError for a malformed message.
 */
export function precheckRequest(
  input: DescMessage,
  bytes: Buffer,
  limits: RequestLimits,
  depthMax: number,
): void {
  if (bytes.length <= cheapFieldsMax * fieldBytesMin) return;
  const counts = { fields: 0, operations: 0 };
  try {
    countFields(new ProtoReader(bytes), input, counts, depthMax);
  } catch (error) {
    // The library gets to an early error quickly, and it accepts a little more than this reader.
    if (counts.fields > cheapFieldsMax) throw error;
    return;
  }
  checkOperationCount(counts.operations, limits);
}

function countFields(
  reader: ProtoReader,
  message: DescMessage,
  counts: Counts,
  depthLeft: number,
): void {
  if (depthLeft === 0) throw new RangeError('it is nested too deeply');
  while (!reader.isAtEnd) {
    const number = reader.next();
    if (number === 0) throw new RangeError('a field has no number');
    counts.fields++;
    const field = message.fields.find((one) => one.number === number);
    if (field?.message === undefined) {
      reader.skip();
      continue;
    }
    if (field.fieldKind === 'list') counts.operations++;
    const outer = reader.enter();
    countFields(reader, field.message, counts, depthLeft - 1);
    reader.leave(outer);
  }
}
