/** Request header schemas, for documentation only. Values are validated where they are read. */
import { IDEMPOTENCY_HEADER, MIN_SEQUENCE_HEADER, REQUEST_ID_HEADER } from '../requests/headers.ts';
import type { JsonSchema } from '../../wire/naming.ts';

const requestId: JsonSchema = {
  type: 'string',
  description:
    'a name for the request in the logs: 1–64 of A-Z a-z 0-9 _ -. One is made if there is none, or another text.',
};

const headers = (properties: Readonly<Record<string, JsonSchema>>): JsonSchema => ({
  type: 'object',
  properties: { ...properties, [REQUEST_ID_HEADER]: requestId },
});

export const readHeaders = headers({
  [MIN_SEQUENCE_HEADER]: {
    type: 'string',
    pattern: '^[0-9]{1,16}$',
    description:
      'the answer takes at least this sequence into account: the Conclave-Sequence of an earlier answer',
  },
});

export const inputHeaders = headers({
  [IDEMPOTENCY_HEADER]: {
    type: 'string',
    pattern: '^[!-~]([ -~]{0,253}[!-~])?$',
    description:
      '1–255 printable characters; the same again, within an hour, is answered like the first time',
  },
});
