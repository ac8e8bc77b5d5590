/** The port `StreamReader` on a simulated stream. It answers on its host's clock, so a crash or pause of the host stops it too. */
import { coversSubject } from '../lib/subject-filter.ts';
import type {
  Ports,
  StreamBatch,
  StreamMessage,
  StreamReader,
  StreamTrouble,
  WantedStream,
} from '../ports.ts';
import type { SimulatedHost } from './host.ts';
import type { UserStream, UserStreams } from './user-streams.ts';

const LATENCY_MS = 1;
const IDLE_MS = 2_000;
const HURRIED_MS = 100;
const MESSAGES_MAX = 1_000;

export function simulatedReader(
  streams: UserStreams,
  host: SimulatedHost,
  { clock, bus }: Ports,
  { stream: name, subjects }: WantedStream,
): StreamReader {
  let isClosed = false;
  let isHurried = false;
  let wake: (() => void) | undefined;
  let previous: { readonly stream: UserStream; readonly scanned: number } | undefined;

  const ask = async <Answer>(answer: (stream: UserStream) => Answer): Promise<Answer | StreamTrouble> => {
    if (!isClosed) await new Promise<void>((resolve) => clock.setTimeout(resolve, LATENCY_MS));
    if (isClosed || !bus.isOnline || !host.isReachable)
      return { kind: 'trouble', cause: 'unavailable', text: `stream ${name} cannot be read: not connected` };
    const stream = streams.byName.get(name);
    return stream === undefined
      ? { kind: 'trouble', cause: 'missing', text: `stream ${name} does not exist` }
      : answer(stream);
  };
  const matching = ({ messages, first }: UserStream, after: number): StreamMessage[] =>
    messages
      .slice(Math.max(0, after + 1 - first))
      .filter(
        ({ subject }) => subjects.length === 0 || subjects.some((each) => coversSubject(each, subject)),
      );
  const batchAfter = (stream: UserStream, after: number): StreamBatch => {
    const rest = matching(stream, after);
    const messages = rest.splice(0, MESSAGES_MAX);
    const scanned = messages.at(-1)?.sequence ?? Math.max(after, stream.last);
    const isContinued = previous?.stream === stream && previous.scanned === after;
    previous = { stream, scanned };
    return { kind: 'batch', messages, scanned, pending: rest.length, isContinued };
  };
  const change = ({ listeners }: UserStream): Promise<void> =>
    new Promise((resolve) => {
      const done = (): void => {
        listeners.delete(done);
        clock.clearTimeout(timer);
        if (wake === done) wake = undefined;
        resolve();
      };
      const timer = clock.setTimeout(done, isHurried ? HURRIED_MS : IDLE_MS);
      listeners.add(done);
      wake = done;
    });

  return {
    describe: () =>
      ask(
        ({ created, first, last }) =>
          ({
            kind: 'stream',
            created,
            first,
            last,
            retention: 'limits',
            now: Math.floor(streams.world.wallNow),
          }) as const,
      ),
    lastBefore: (ageMs) =>
      ask(
        ({ messages, first }) =>
          messages.findLast(({ storedAt }) => storedAt < streams.world.now - LATENCY_MS - ageMs)?.sequence ??
          first - 1,
      ),
    read: async (after) => {
      const stream = streams.byName.get(name);
      if (stream !== undefined && stream.last <= after && !isClosed) await change(stream);
      isHurried = false;
      return ask((found) => batchAfter(found, after));
    },
    hurry: () => {
      if (!isHurried && wake !== undefined) clock.setTimeout(wake, HURRIED_MS);
      isHurried = true;
    },
    count: (after) => ask((stream) => matching(stream, after).length),
    close: () => {
      isClosed = true;
      wake?.();
    },
  };
}
