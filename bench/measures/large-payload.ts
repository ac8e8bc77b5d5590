/** Measures a task with a large payload, beside putting the same value into NATS's object store and getting it. */
import { connect } from 'nats';
import { randomBytes } from 'node:crypto';
import { PATIENCE_MS, type Contestant } from '../contestants/contestant.ts';
import { inTurns } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';

const PAYLOAD_BYTES = 20_000_000;
const RIVAL = "NATS's object store";

/** Each side serialises the value, stores it, reads it and parses it. Ours also runs the task, in another process. */
export async function largePayloadOf(
  ours: Contestant,
  servers: string,
  { rounds }: { readonly rounds: number },
): Promise<readonly Finding[]> {
  const connection = await connect({ servers });
  const store = await connection.jetstream({ timeout: PATIENCE_MS }).views.os('large-payloads');
  const throughStore = async (payload: object): Promise<void> => {
    await store.putBlob({ name: 'payload' }, Buffer.from(JSON.stringify(payload)));
    const data = await store.getBlob('payload');
    if (data === null) throw new Error('the object store has lost the payload');
    JSON.parse(Buffer.from(data.buffer, data.byteOffset, data.length).toString());
  };
  const timed = (move: (payload: object) => Promise<unknown>) => async (): Promise<number> => {
    // Equal values would be stored once.
    const payload = { text: randomBytes(PAYLOAD_BYTES / 2).toString('hex') };
    const startedAt = performance.now();
    await move(payload);
    return performance.now() - startedAt;
  };
  const found = await inTurns(
    rounds,
    new Map([
      ['ours', timed((payload) => ours.work([payload]))],
      [RIVAL, timed(throughStore)],
    ]),
  );
  await store.destroy();
  await connection.close();
  return [
    findingOf({
      measure: 'a task with a payload of 20 MB, compared with a put and a get',
      unit: 'ms',
      ours: found.get('ours') ?? [],
      rival: { name: RIVAL, values: found.get(RIVAL) ?? [] },
      target: { of: 'ratio', is: 'at most', value: 4 },
    }),
  ];
}
