/** What holds for the ledger holds for every stream. */
import { of, type Mutant } from './mutant.ts';

const rows: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'a stream may have fewer replicas than the ledger',
    file: 'src/nats/streams/stream-check.ts',
    find: 'stream.replicas < ledger.replicas',
    replace: 'stream.replicas < 1',
    tests: of('unit/nats/stream-check', 'the stream of %s must be as safe as the ledger'),
  },
  {
    breaks: 'a stream that is not described counts as sound',
    file: 'src/nats/streams/stream-inspector.ts',
    find: "!isFault(info, 'streamMissing')) continue;",
    replace: "isFault(info, 'streamMissing')) continue;",
    tests: of('unit/nats/stream-check', 'a stream that is not described keeps its fault'),
  },
  {
    breaks: 'a large value is refused for good while a server is offline',
    file: 'src/nats/ledger/value-stream.ts',
    find: "  'peerOffline',",
    replace: '',
    tests: of('unit/nats/value-stream-creation', 'a creation that meets "%s" is %s'),
  },
  {
    breaks: 'a write on a slow link is taken for dropped',
    file: 'src/nats/streams/dropped-writes.ts',
    find: "if (kind === 'answer')",
    replace: "if (kind !== 'fault')",
    tests: of('unit/nats/dropped-writes', 'an unanswered write %s'),
  },
  {
    breaks: 'each attempt tries a failing stream in its slot',
    file: 'src/runtime/leader/values/uploads.ts',
    find: "role === 'agent' && this.#keeper.writeFault !== null",
    replace: 'false',
    tests: of(
      'simulation/values/stream-waits',
      'a stream that acknowledges no write does not cost each task a timeout in its slot',
    ),
  },
  {
    breaks: 'room in the stream is spread over all workflows',
    file: 'src/domain/capacity/capacity-queue.ts',
    find: '[ending, stream, smallest]',
    replace: '[ending, smallest]',
    tests: of(
      'simulation/values/stream-waits',
      'room goes to the oldest workflow, so that a burst of them does not fill the stream with halves',
    ),
  },
  {
    breaks: 'smaller values take the room that an older workflow waits for',
    file: 'src/domain/capacity/capacity-queue.ts',
    find: 'queue !== smallest || this.#mayOvertake(first.task)',
    replace: 'true',
    tests: of(
      'simulation/values/stream-waits',
      'a smaller value of a step leaves the room to an older workflow that only waits for compaction',
    ),
  },
];

export const streams: readonly Mutant[] = rows.map((row) => ({ rule: 'streams', ...row }));
