/** With encryption keys, NATS can neither read nor forge data, and a missing key only makes work wait. */
import { of, type Mutant } from './mutant.ts';

export const sealing: readonly Mutant[] = [
  {
    breaks: 'a frame opens on any subject and at any sequence',
    file: 'src/sealing/frame.ts',
    find: '`${fleet} ${kind} ${place}`',
    replace: '`${fleet} ${kind}`',
    tests: of('sealing/bus', "a ballot on another voter's subject"),
  },
  {
    breaks: 'a sealed fleet accepts unsealed requests',
    file: 'src/sealing/sealed-bus.ts',
    find: 'else if (keys.admitsUnsealed)',
    replace: 'else if (keys.ids.length > 0)',
    tests: of('sealing/bus', 'an unsealed request, which is counted unless it is empty'),
  },
  {
    breaks: 'a sealed request takes an unsealed reply',
    file: 'src/sealing/sealed-bus.ts',
    find: 'if (reply.data[0] !== FRAME_MARK)',
    replace:
      'if (reply.data[0] !== FRAME_MARK && !isKeyRefusal(reply)) return reply;\nif (reply.data[0] !== FRAME_MARK)',
    tests: of(
      'sealing/bus',
      'a sealed request takes neither an unsealed reply nor the reply to another request',
    ),
  },
  {
    breaks: "a probe without keys gets the fleet's status",
    file: 'src/sealing/sealed-bus.ts',
    find: 'probeReply({ data: reply, headers: ofReply })',
    replace: '{ data: reply, headers: ofReply }',
    tests: of('sealing/bus', 'a probe works without keys, and carries nothing either way'),
  },
  {
    breaks: 'a process with only keys follows a ledger that is not sealed',
    file: 'src/sealing/stored.ts',
    find: "keys.admitsUnsealed || binding.kind === 'value'",
    replace: 'keys.ids.length > 0',
    tests: of(
      'sealing/keys-of-fleets',
      'keeps a process with %s from leading or changing anything, and the right one recovers all',
    ),
  },
  {
    breaks: 'a snapshot is dropped for lack of its key',
    file: 'src/runtime/ledger/stored-snapshots.ts',
    find: "loaded.missingKey !== undefined) return 'foreign'",
    replace: "loaded.missingKey !== undefined) return 'useless'",
    tests: of(
      'sealing/keys-of-fleets',
      'makes only the work wait that needs it, deletes no snapshot, and is not taken for a loss',
    ),
  },
  {
    breaks: 'values are given up whose key nobody has declared lost',
    file: 'src/runtime/leader/values/loss-survey.ts',
    find: ' && this.#lostKeys.includes(read.missingKey)',
    replace: '',
    tests: of(
      'sealing/keys-of-fleets',
      'makes only the work wait that needs it, deletes no snapshot, and is not taken for a loss',
    ),
  },
  {
    breaks: 'the key that stores changes before all members put it first',
    file: 'src/domain/encryption/encryption-feature.ts',
    find: 'keyIdsOf).length > 0',
    replace: 'keyIdsOf).length < 0',
    tests: of(
      'sealing/keys-of-fleets',
      'a rewrite keeps old values for their grace, and is refused until the key has changed',
    ),
  },
];
